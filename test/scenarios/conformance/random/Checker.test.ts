/** Each invariant of the random test must detect a violation, and must accept the nearest correct history. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Holder } from "../../../../src/api/Holder.ts"
import type { RunOptions } from "../../../support/adapters/Adapter.ts"
import { nowMillis } from "../../../support/Now.ts"
import { Checker } from "./Checker.ts"
import { Disruptions } from "./Disruptions.ts"
import { History, type Job } from "./History.ts"

/** One sample of a job that starts at 0 with a TTL of 10 s. An absent lease is lost, or has no holder. */
interface Step {
  readonly at: number
  readonly client?: number
  readonly cluster?: number
  readonly takes?: number
  readonly isLostMeanwhile?: true
  readonly kept?: true
  readonly queueLength?: number
  readonly job?: Partial<Job>
  readonly options?: Partial<RunOptions>
  readonly fault?: readonly [from: number, to: number]
  /** When the proxy rejected a request of the job's session with a 403. */
  readonly forbiddenAt?: number
}

const check = (steps: ReadonlyArray<Step>): void => {
  const [history, disruptions] = [new History(), new Disruptions()]
  const options = { name: "own", ttlMs: 10_000, value: "job" }
  const job: Job = { options, startedAt: 0, sessions: new Set(["session"]), revocations: [] }
  history.jobs.set("job", job)
  history.sessionByToken.set(1, "session")
  const checker = new Checker(history, disruptions, "stream")
  for (const { at, client = 0, cluster, fault, isLostMeanwhile, kept, queueLength = 0, takes = 0, ...step } of steps) {
    Object.assign(job, step.job)
    Object.assign(options, step.options)
    if (step.forbiddenAt !== undefined) history.forbiddenAt.set("session", step.forbiddenAt)
    if (fault) disruptions.add(...fault)
    const lease = { token: 1, remainingMs: client, held: client > 0 }
    const holder = { token: 1, value: "job", mode: "exclusive", expiresInMs: cluster, kept } as Holder
    checker.check({
      startedAt: at,
      leases: [lease],
      leasesReadAt: at,
      locks: [{ name: "own", holders: cluster === undefined ? [] : [holder], queueLength }],
      locksReadAt: at + takes,
      laterLeases: isLostMeanwhile ? [] : [lease]
    })
  }
}

const fresh = { client: 9_000, cluster: 10_000 }
const granted: Step = { at: 0, ...fresh, job: { grant: { token: 1, at: 0 } } }
const expired: Step = { at: 9_000, cluster: 1_000, fault: [0, 9_000] }
const freed = (withinMs: number, token = 1) => ({ revocations: [{ token, withinMs, confirmedAt: 0 }] })
const done = (doneAt: number, error: string | null = null): Step => ({
  at: doneAt,
  job: { doneAt, error, stoppedAt: doneAt }
})
const reentered = (inner: NonNullable<Job["inner"]>): Step => ({ at: 0, job: { ...done(0).job, inner } })

/** The violation, the history that has it, and a change to the last step that makes the history correct. */
const cases: ReadonlyArray<readonly [string, ReadonlyArray<Step>, Partial<Step>]> = [
  ["lease is longer than the cluster's", [{ ...granted, cluster: 9_900 }], { takes: 100 }],
  ["holds a lock that the cluster does not", [granted, { at: 0, client: 9_000 }], { job: freed(0) }],
  ["released while the work was running", [granted, { at: 0, client: 9_000, isLostMeanwhile: true }], {
    takes: 10_000
  }],
  ["extended after the grant had ended", [granted, { at: 500, client: 9_000, job: freed(0) }], { client: 8_500 }],
  ["a lost lock is held again", [granted, expired, { at: 9_100, ...fresh }], { client: 0 }],
  ["lost before its lease ended", [granted, { ...expired, at: 8_000 }], { at: 9_000 }],
  ["the lock was lost before", [granted, { at: 100, cluster: 9_900, job: freed(0, 0) }], { job: freed(0) }],
  ["explains the loss", [granted, { at: 9_000, cluster: 1_000 }], { fault: [3_000, 9_000] }],
  ["not notified of the loss", [granted, expired, { at: 14_000 }], { job: { lossReason: "expired" } }],
  ["lease is not renewed", [granted, { at: 8_000, client: 1_000, cluster: 2_000 }], { fault: [4_000, 6_000] }],
  ["renewed without progress", [granted, { at: 4_000, ...fresh, options: { progressMs: 700 } }], { client: 5_000 }],
  ["does not reach the holder", [granted, { at: 5_000, ...fresh, job: freed(20_000) }], { fault: [0, 3_000] }],
  ["has other options", [{ ...granted, options: { shared: true } }], { options: {} }],
  ["neither queued nor granted", [{ at: 5_000 }], { queueLength: 1 }],
  ["exceeds its limit", [{ at: 6_000, queueLength: 1, options: { waitMs: 1_000 } }], { at: 2_000 }],
  ["does not return", [{ at: 5_000, job: { stoppedAt: 0 } }], { at: 1_000 }],
  ["the result wait-timeout", [{ ...done(500, "wait-timeout"), options: { waitMs: 900 } }], done(900, "wait-timeout")],
  ["the result unavailable", [{ ...done(500, "unavailable"), options: { waitMs: 0 } }], { fault: [0, 100] }],
  ["the result forbidden", [{ ...done(500, "forbidden"), forbiddenAt: -5_000 }], { forbiddenAt: 100 }],
  ["the wrong result null", [granted, expired, done(9_100)], done(9_100, "lock-lost")],
  ["got another token", [granted, reentered({ token: 2, error: null })], reentered({ token: 1, error: null })],
  [
    "inner block ends with the wrong result",
    [granted, reentered({ error: "lock-held" })],
    reentered({ token: 1, error: null })
  ],
  ["for its minimum hold", [granted, { ...done(0), options: { atLeastMs: 2_000 } }], { cluster: 2_000, kept: true }],
  [
    "beyond its minimum hold",
    [granted, { ...done(3_000), options: { atLeastMs: 5_000 }, cluster: 5_000, kept: true }],
    { cluster: 2_000 }
  ],
  ["held without an owner", [granted, done(0), { at: 5_000, cluster: 5_000 }], { fault: [0, 3_000] }]
]

describe("the checker of the random test", () => {
  it.each(cases)("reports \"%s\" only for a violation", (violation, steps, correction) => {
    assert.throws(() => check(steps), violation)
    check([...steps.slice(0, -1), { ...steps.at(-1)!, ...correction }])
  })

  it("reports slow cancellations only if six occur in a row in healthy time", () => {
    const cancel = (durations: ReadonlyArray<number>, faultMillis = 0): void => {
      const [history, disruptions] = [new History(), new Disruptions()]
      disruptions.add(0, faultMillis)
      for (const [index, doneAt] of durations.entries()) {
        const options = { name: "own", ttlMs: 10_000, value: `job ${index}` }
        const result = { startedAt: 0, stoppedAt: 0, doneAt, error: "cancelled" }
        history.jobs.set(options.value, { ...result, options, sessions: new Set(["session"]), revocations: [] })
      }
      const times = { startedAt: 500, leasesReadAt: 500, locksReadAt: 500 }
      new Checker(history, disruptions, "stream").check({ ...times, leases: [], locks: [], laterLeases: [] })
    }
    const five = [500, 500, 500, 500, 500]
    assert.throws(() => cancel([...five, 500]), "instead of leaving the queue")
    cancel([...five, 500], 100)
    cancel([...five, 200, ...five])
  })

  it.effect("an unfinished probe is a disruption only if it is overdue", () =>
    Effect.gen(function*() {
      for (const [expectedMillis, healthyMillis] of [[3_600_000, 100], [-1_000, 0]]) {
        const disruptions = new Disruptions()
        const from = Math.ceil(nowMillis()) + 3_600_000
        const read = Effect.sync(() => disruptions.healthyMillis(from, from + 100))
        assert.strictEqual(yield* disruptions.probe(read, expectedMillis), healthyMillis)
      }
    }))

  it("healthy time excludes overlapping, shared and unfinished disruptions", () => {
    const shared = new Disruptions()
    const own = new Disruptions(shared)
    own.add(90, Infinity)
    own.add(20, 30)
    shared.add(10, 50)
    assert.strictEqual(own.healthyMillis(0, 100), 50)
  })
})
