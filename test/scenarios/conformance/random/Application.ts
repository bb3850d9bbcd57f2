/** The application of a random run: workers that share one client and run jobs, regardless of any fault. */
import { Effect, Latch } from "effect"
import type { Rng } from "../../../../src/sim/Rng.ts"
import type { Client, Run, RunOptions } from "../../../support/adapters/Adapter.ts"
import { nowMillis } from "../../../support/Now.ts"
import type { Disruptions } from "./Disruptions.ts"
import type { History, Job } from "./History.ts"

/** The locks for which the workers and other clients contend. */
export const contendedLocks = [
  { name: "contended/a" },
  { name: "contended/b" },
  { name: "contended/b", shared: true },
  { name: "contended/pool", permits: 2 }
] as const

interface Plan extends RunOptions {
  /** The idle time before the job. */
  readonly idleMs: number
  readonly holdMs: number
  readonly cancelAfterMs?: number
  readonly cancelsOnGrant?: boolean
  /** Runs the first half of the work in a reentrant call, which may release the lock through its own handle. */
  readonly inner?: "returns" | "releases" | undefined
}

/** Plans a worker's next job. Only that worker uses the lock `name`. */
type Worker = (rng: Rng, name: string) => Plan

const shortTtls = [1_500, 3_000, 6_000]

const anyWait = (rng: Rng) => rng.pick([{}, {}, { waitMs: 0 }, { waitMs: rng.between(100, 4_000) }])

/** Takes many locks in a row. A worker with a TTL of its own reuses one session, at every age of its lease. */
const cycling = (...ttls: ReadonlyArray<number>): Worker => (rng, name) => ({
  name: `${name}/${rng.between(1, 2)}`,
  ttlMs: rng.pick(ttls),
  idleMs: rng.pick([0, 0, rng.between(0, 1_000)]),
  holdMs: rng.pick([0, rng.between(200, 500), rng.between(200, 1_500)]),
  ...anyWait(rng),
  ...rng.chance(0.1) && { cancelAfterMs: rng.between(0, 20) },
  cancelsOnGrant: rng.chance(0.2)
})

const contending: Worker = (rng) => ({
  ...rng.pick([...contendedLocks, { name: "contended/a", also: ["contended/b"] }]),
  ttlMs: rng.pick([...shortTtls, 15_000]),
  idleMs: rng.between(0, 300),
  holdMs: rng.between(0, 1_000),
  ...anyWait(rng),
  ...rng.pick([{}, {}, {}, { maxHoldMs: rng.between(1_000, 3_000) }, { atLeastMs: 1_500 }]),
  ...rng.chance(0.3) && { cancelAfterMs: rng.between(0, 1_500) }
})

/** Cancels most of its waits for a permit, so that cancellations meet grants and broken connections. */
const impatient: Worker = (rng) => ({
  name: "contended/pool",
  permits: 2,
  ttlMs: 15_000,
  idleMs: rng.between(0, 300),
  holdMs: rng.between(0, 100),
  cancelAfterMs: rng.between(0, 200),
  cancelsOnGrant: rng.chance(0.3)
})

/** Holds a lock through several renewals. */
const renewing = (...ttls: ReadonlyArray<number>): Worker => (rng, name) => {
  const ttlMs = rng.pick(ttls)
  return { name, ttlMs, idleMs: 0, holdMs: rng.between(ttlMs, 3 * ttlMs) }
}

/**
 * Renews so rarely that a revocation arrives promptly only if the stream delivers it. Each worker needs its own TTL,
 * because in a shared session the requests for another lock would fetch the notice.
 */
const dormant = (ttlMs: number): Worker => (rng, name) => ({
  name,
  ttlMs,
  idleMs: 0,
  holdMs: rng.between(10_000, 30_000)
})

/** Uses the options that change when a grant ends. The work never reports progress. */
const limited: Worker = (rng, name) => ({
  name: `${name}/${rng.between(1, 4)}`,
  ttlMs: rng.pick(shortTtls),
  idleMs: 0,
  holdMs: rng.between(0, 4_000),
  ...rng.pick([{ maxHoldMs: rng.between(1_000, 4_000) }, { atLeastMs: rng.between(1_000, 6_000) }, { progressMs: 700 }])
})

const workers: ReadonlyArray<Worker> = [
  [cycling(2_400), cycling(4_500), cycling(6_000, 30_000), cycling(30_000)],
  [contending, contending, contending, impatient],
  [renewing(...shortTtls), renewing(...shortTtls), renewing(15_000), renewing(15_000)],
  // These leases outlast a fault and the reaction time. Their periods differ, so a short fault affects some renewal.
  [renewing(16_000), renewing(18_000), renewing(21_000), renewing(24_000)],
  [dormant(60_000), dormant(61_000), dormant(62_000)],
  [limited, limited]
].flat()

/** A permit cannot be reentered, an inner block does not see the loss of other locks, and a release ends `atLeast`. */
const withInnerBlock = (rng: Rng, plan: Plan): Plan =>
  plan.permits !== undefined || plan.also !== undefined || !rng.chance(0.25)
    ? plan
    : { ...plan, inner: plan.atLeastMs === undefined && rng.chance(0.5) ? "releases" : "returns" }

const waitMillisMax = 20_000

interface Options {
  readonly client: Client
  readonly history: History
  readonly backpressure: Effect.Effect<void>
  readonly pauses: Disruptions
  readonly prefix: string
  readonly isOver: () => boolean
}

/** Returns when the run is over and all jobs are done. */
export const run = (options: Options, parent: Rng) =>
  Effect.forEach(workers, (worker, index) => {
    const rng = parent.fork()
    const job = Effect.suspend(() => runJob(options, withInnerBlock(rng, worker(rng, `own/${index}`))))
    return Effect.delay(Effect.repeat(job, { until: options.isOver }), rng.between(0, 3_000))
  }, { concurrency: "unbounded" })

const runJob = Effect.fnUntraced(
  function*({ backpressure, client, history, isOver, pauses, prefix }: Options, plan: Plan) {
    const { also, cancelAfterMs = waitMillisMax, cancelsOnGrant, holdMs, idleMs, inner, name, ...rest } = plan
    yield* Effect.delay(backpressure, idleMs)
    const value = `job ${history.jobs.size}`
    // A lease of only a few round trips would expire during the acquire, and cause endless retries.
    const ttlMs = plan.ttlMs < 15 * pauses.lagMillis ? Math.max(plan.ttlMs, 15_000) : plan.ttlMs
    const options = {
      // With a minimum hold, the default wait is 0.
      ...rest.atLeastMs !== undefined && { waitMs: 2 * waitMillisMax },
      ...rest,
      ttlMs,
      value,
      name: prefix + name,
      ...also && { also: also.map((other) => prefix + other) }
    }
    const cancellation = Latch.makeUnsafe()
    const job: Job = {
      options,
      startedAt: nowMillis(),
      sessions: new Set(),
      revocations: [],
      ...cancelsOnGrant && { cancellation }
    }
    history.jobs.set(value, job)
    const call = yield* client.run(options)
    const canceled = Effect.as(Effect.timeoutOption(cancellation.await, cancelAfterMs), null)
    const outcome = yield* Effect.raceFirst(call.events.next("granted", "done"), canceled)
    if (outcome?.event === "granted") {
      job.grant = { token: outcome.token, at: nowMillis() }
      history.log(value, `the application gets token ${outcome.token}`)
      const workMs = inner === undefined ? holdMs : Math.floor(holdMs / 2)
      if (inner !== undefined) {
        job.inner = yield* reenter(client, job, call, inner === "releases", (own) => work(job, own, workMs, isOver))
        history.log(value, `the reentrant call ends: ${JSON.stringify(job.inner)}`)
      }
      yield* work(job, call, workMs, isOver)
    }
    if (outcome?.event === "done") job.error = outcome.error
    else {
      history.log(value, `the application ${job.grant ? "ends the work" : "cancels the wait"}`)
      job.stoppedAt = nowMillis()
      job.error = yield* job.grant ? call.finish : call.abort
    }
    job.doneAt = nowMillis()
    history.log(value, `the call returns ${job.error}`)
  }
)

const reenter = Effect.fnUntraced(function*(
  client: Client,
  { options: { name, shared = false, ttlMs } }: Job,
  outer: Run,
  releases: boolean,
  innerWork: (call: Run) => Effect.Effect<void>
) {
  const call = yield* client.run({ name, shared, ttlMs, waitMs: 0, reentrant: true, inside: outer.id })
  const outcome = yield* call.events.next("granted", "done")
  if (outcome.event === "done") return { error: outcome.error }
  yield* innerWork(call)
  if (releases) yield* call.release
  return { token: outcome.token, error: yield* call.finish }
})

/** The work continues for a while after a loss or a notice, during which the lock must not return or be released. */
const work = Effect.fnUntraced(function*(job: Job, { events }: Run, holdMs: number, isOver: () => boolean) {
  let endsAt = nowMillis() + holdMs
  const awaitsRevocation = () =>
    job.revocations.some(({ token }) => token === job.grant?.token) && !job.hasNotice && job.lossReason === undefined
  while ((nowMillis() < endsAt || awaitsRevocation()) && !job.mustFinish && !isOver()) {
    yield* Effect.sleep(100)
    if (events.poll("notice")) {
      job.hasNotice = true
      endsAt = Math.min(endsAt, nowMillis() + holdMs % 5_000)
    }
    const loss = events.poll("lost")
    if (loss) {
      job.lossReason = loss.reason
      endsAt = Math.min(endsAt, nowMillis() + holdMs % 2_000)
    }
  }
})
