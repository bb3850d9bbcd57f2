/**
 * Runs a load generator: one process with several separate clients, which take turns to make calls.
 *
 * The generator's last argument is a `Plan` as JSON, and `HOLDFAST_KEY` is its access key. Each line of its input is a
 * `Batch`. Ten times per second, it prints a `Report` of the events since the previous one.
 */
import { Effect, Schema } from "effect"
import { type Command, start as startProcess } from "../../test/support/Process.ts"
import { until } from "../../test/support/Until.ts"
import { clientsCore } from "../standing/Systems.ts"

export interface Plan {
  readonly addresses: ReadonlyArray<string>
  readonly clients: number
  /** The prefix of the lock names. */
  readonly prefix: string
  readonly ttlMs: number
}

/** Calls that start together. A call acquires a lock, holds it and releases it. */
export interface Batch {
  readonly count: number
  /** The Unix time in milliseconds from which latency counts, so that a generator's own delay is included. */
  readonly sentAt: number
  /** The calls contend for this many locks, named `PREFIX/contended/N`. With 0, each call has its own lock. */
  readonly locks: number
  /** Whether each call holds a second, free lock too. Only the packages support this, and not with `keeps`. */
  readonly pairs: boolean
  /** The deadline of each acquire; 0 for none. */
  readonly deadlineMs: number
  readonly holdMs: number
  /** Whether the locks are held until the input ends, instead of for `holdMs`. */
  readonly keeps: boolean
  /** For this long, each finished call starts another, which makes a closed loop. */
  readonly repeatMs: number
}

const Report = Schema.Struct({
  /** The `sentAt` and the latency of each successful acquire, in the order of the grants. */
  grants: Schema.Array(Schema.Tuple([Schema.Number, Schema.Number])),
  /** The calls that `repeatMs` has added. */
  repeated: Schema.Int,
  succeeded: Schema.Int,
  /** The error of each failed call. */
  failures: Schema.Array(Schema.String),
  /** The cause of each loss of a kept lock. Such a call neither succeeds nor fails. */
  losses: Schema.Array(Schema.String)
})
export type Report = typeof Report.Type
const decodeReport = Schema.decodeSync(Schema.fromJsonString(Report))

const defaults = { count: 1, locks: 0, pairs: false, deadlineMs: 0, holdMs: 20, keeps: false, repeatMs: 0 }

export type Generator = Effect.Success<ReturnType<typeof start>>

export const start = Effect.fnUntraced(function*(program: Command, plan: Plan, key: string | undefined) {
  const totals = {
    started: 0,
    succeeded: 0,
    grants: [] as Array<Report["grants"][number]>,
    failures: [] as Array<string>,
    losses: [] as Array<string>
  }
  const onLine = (line: string) => {
    const { failures, grants, losses, repeated, succeeded } = decodeReport(line)
    totals.started += repeated
    totals.succeeded += succeeded
    for (const grant of grants) totals.grants.push(grant)
    for (const failure of failures) totals.failures.push(failure)
    for (const loss of losses) totals.losses.push(loss)
  }
  const env = { ...process.env, HOLDFAST_KEY: key }
  const running = yield* startProcess([...clientsCore, ...program, JSON.stringify(plan)], { env, onLine })
  const exit = yield* Effect.forkScoped(running.ended)
  let kept = 0
  const send = (batch: Partial<Batch>) =>
    Effect.suspend(() => {
      const whole: Batch = { ...defaults, sentAt: Date.now(), ...batch }
      totals.started += whole.count
      if (whole.keeps) kept += whole.count
      return running.write(`${JSON.stringify(whole)}\n`)
    })
  const unfinished = () => {
    if (exit.pollUnsafe()) throw new Error(`the load generator has exited: ${running.stderr().slice(-4_000)}`)
    return totals.started - totals.succeeded - totals.failures.length - totals.losses.length
  }
  const connected = Effect.sync(() => unfinished() === totals.grants.length || totals.failures.length > 0 || null)
  // Each client holds one lock throughout the trial. They connect in groups, because their arrival is not the subject.
  for (let left = plan.clients; left > 0; left -= 50) {
    yield* send({ count: Math.min(left, 50), keeps: true })
    yield* Effect.orDie(until("the clients hold their locks", connected, 60_000))
    if (totals.failures.length > 0) return yield* Effect.die(new Error(totals.failures[0]))
  }
  return {
    pid: running.pid,
    totals,
    send,
    unfinished,
    /** The calls in progress, except those that keep their lock. */
    backlog: () => Math.max(0, unfinished() - kept + totals.losses.length),
    kill: running.kill("SIGKILL"),
    /** Releases the kept locks, and gives all calls five seconds to finish. */
    finish: Effect.andThen(
      running.closeStdin,
      Effect.ignore(until("all calls have finished", Effect.sync(() => unfinished() === 0 || null), 5_000))
    )
  }
})

/** Starts calls at a constant rate, however many earlier ones are unfinished, until it is interrupted. */
export const openLoop = Effect.fnUntraced(function*({ send }: Generator, perSecond: number, batch?: Partial<Batch>) {
  const startedAt = performance.now()
  for (let sent = 0;;) {
    yield* Effect.sleep(5)
    const count = Math.floor((performance.now() - startedAt) * perSecond / 1_000) - sent
    if (count > 0) yield* send({ ...batch, count })
    sent += count
  }
})
