/**
 * Leader election: the holder of a lock is the leader, and every client can observe the current leader.
 *
 * A leader is notified that it has lost the lock before another client can be elected. Only a paused process can learn
 * of the loss too late, and the fencing token protects resources in that case.
 */
import { Cause, Effect, type Exit, Schedule, type Scope, Stream } from "effect"
import type { WatchEvent } from "../api/Events.ts"
import type { Holder } from "../api/Problems.ts"
import type { AcquireError, AskError, NoNodeAnswers } from "./ClientErrors.ts"
import type { AcquireRequest } from "./engine/AcquireRequestParams.ts"
import type { Client } from "./engine/Client.ts"
import { acquireBlock, CurrentLock, lockOf, runWork } from "./Lock.ts"

/**
 * The current leader of an election.
 *
 * @example
 * ```ts
 * import { Effect, Stream } from "effect"
 * import { type Leader, LockClient } from "holdfast"
 *
 * const show = (leader: Leader | null) => leader === null ? "no leader" : `${leader.label} at ${leader.value}`
 *
 * const program = Effect.gen(function*() {
 *   const { observe } = (yield* LockClient).elect("elections/scheduler")
 *   yield* observe.pipe(Stream.take(1), Stream.runForEach((leader) => Effect.log(show(leader))))
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface Leader {
  /** The label of the leader's client. */
  readonly label: string
  /** The leader's fencing token. Later leaders have higher tokens. */
  readonly token: number
  /** The `value` with which the leader campaigned. */
  readonly value: string | null
}

/**
 * Runs the effect whenever this client is elected, and campaigns again when leadership is lost. Completes when the
 * effect completes.
 */
export const lead = <A, E, R>(
  client: Client["Service"],
  request: AcquireRequest,
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E | AcquireError, Exclude<Exclude<R, CurrentLock>, Scope.Scope>> => {
  const term = Effect.scoped(Effect.flatMap(acquireBlock(client, request), (block) => {
    const { held } = block
    const work = runWork(client, [block], Effect.provideService(effect, CurrentLock, lockOf(client, held, block)))
    // Other failures are wrapped in an `Exit`, so that another lock's `LockLost` does not start a new campaign.
    return Effect.flatMap(Effect.exit(work), (exit) => {
      // After a process pause, the work may fail before a timer has detected the loss.
      if (exit._tag === "Success" || held.unexpectedLoss === null) return Effect.succeed(exit)
      if (!Cause.hasInterruptsOnly(exit.cause)) held.workFailed(Cause.squash(exit.cause))
      held.logWorkFailure()
      return Effect.fail(held.unexpectedLoss)
    })
  }))
  type Term = Effect.Effect<Exit.Exit<A, E>, AcquireError, Exclude<Exclude<R, CurrentLock>, Scope.Scope>>
  const terms: Term = Effect.catchTag(term, "LockLost", () => Effect.suspend(() => terms)) as Term
  return Effect.flatMap(terms, (exit) => exit)
}

/**
 * Emits the current leader and every change of leader. Emits null when there is no leader. After the first result, an
 * outage only delays the next one.
 */
export const observe = (
  client: Client["Service"],
  name: string
): Stream.Stream<Leader | null, AskError | NoNodeAnswers> => {
  const read = client.get(name)
  const reread = Effect.retry(read, {
    while: ({ _tag }) => transientErrors.has(_tag) && !client.isClosed(),
    schedule: Schedule.spaced(retryMillis)
  })
  return client.watch(name).pipe(
    Stream.filter((event) => mayChangeLeader(event, name)),
    Stream.mapEffect((_, index) => index === 0 ? read : reread),
    Stream.map(({ holders }) => leaderOf(holders[0])),
    Stream.changesWith((one, other) => one?.token === other?.token)
  )
}

const transientErrors = new Set<AskError["_tag"]>(["Unavailable", "NoLeader", "Overloaded", "OutcomeUnknown"])

/** A read retries until its own deadline, except that an overloaded client rejects it at once. */
const retryMillis = 100

/** Whether the leader may have changed. Events may have been missed before a watch starts and during a gap. */
const mayChangeLeader = (event: WatchEvent, name: string): boolean => {
  switch (event.event) {
    case "at":
    case "gap":
      return true
    case "granted":
    case "released":
    case "expired":
      return event.data.name === name
    default:
      return false
  }
}

const leaderOf = (holder: Holder | undefined): Leader | null =>
  holder === undefined ? null : { label: holder.label, token: holder.token, value: holder.value ?? null }
