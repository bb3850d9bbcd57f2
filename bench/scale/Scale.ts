/**
 * Runs the parts of the scale benchmark, at full size or at a fraction of it.
 */
import { Cause, Console, Effect } from "effect"
import type { NoAnswer } from "../../test/support/Http.ts"
import * as Comparison from "./Comparison.ts"
import * as HeldLocks from "./HeldLocks.ts"
import * as LongLog from "./LongLog.ts"
import * as Renewals from "./Renewals.ts"
import * as Scrub from "./Scrub.ts"
import * as Waiters from "./Waiters.ts"

export const parts = ["held", "log", "renewals", "waiters", "comparison", "scrub"] as const

export interface Options {
  readonly parts: ReadonlyArray<typeof parts[number]>
  /** The fraction of the full size, from 0 to 1. */
  readonly share: number
  readonly seconds: number
  readonly runs: number
}

/** The results of the scale benchmark. Only the requested parts are present. */
export interface Results {
  readonly held?: HeldLocks.Results
  readonly log?: LongLog.Results
  readonly renewals?: ReadonlyArray<Renewals.Results>
  readonly waiters?: Waiters.Results
  readonly comparison?: Comparison.Results
  readonly scrub?: Scrub.Results
}

export const defaults = { seconds: 3, runs: 5 }

/** The connection counts to test: few connections with many sessions each, and many with few sessions each. */
const connections = [100, 2_000]

export const measure = Effect.fnUntraced(function*({ parts, runs, seconds, share }: Options) {
  const of = (count: number) => Math.max(1, Math.round(count * share))
  const sessions = of(10_000)
  const ttl = { sessions, ttlMillis: 10_000, seconds, rounds: runs }
  const length = { waiters: of(100_000), locks: of(1_000), sessions }
  const part = <A>(name: Options["parts"][number], what: Effect.Effect<A, NoAnswer>) =>
    parts.includes(name) ? orSkipped(name, what) : Effect.succeed(null)
  const held = yield* part("held", HeldLocks.measure({ locks: sessions * 100, sessions, seconds, runs }))
  const log = yield* part("log", LongLog.measure(of(1_000_000)))
  const renewals = yield* Effect.forEach(
    connections,
    (count) => part("renewals", Renewals.measure({ ...ttl, connections: of(count) }))
  )
  const waiters = yield* part("waiters", Waiters.measure({ ...length, seconds, rounds: runs }))
  const comparison = yield* part("comparison", Comparison.measure(sessions * 100, sessions))
  const scrub = yield* part("scrub", Scrub.measure(sessions * 100, sessions))
  return {
    ...(held === null ? {} : { held }),
    ...(log === null ? {} : { log }),
    renewals: renewals.filter((each) => each !== null),
    ...(waiters === null ? {} : { waiters }),
    ...(comparison === null ? {} : { comparison }),
    ...(scrub === null ? {} : { scrub })
  } satisfies Results as Results
})

/** Runs one part and returns null if it fails, so that the results of the other parts are kept. */
const orSkipped = <A>(name: string, what: Effect.Effect<A, NoAnswer>) =>
  Effect.andThen(Console.error(`Scale: ${name}`), what).pipe(
    Effect.catchCause((cause) => {
      process.exitCode = 1
      return Effect.as(Console.error(`${name} failed: ${Cause.pretty(cause)}`), null)
    })
  )
