/**
 * Leader election: the client that holds the lock of a name leads, and all others can see which one it is.
 *
 * A leader learns that it has lost the lock before another client can be elected. Only a paused process may learn it
 * too late: against that, protect the resource with the token.
 */
import { Effect, type Exit, Stream } from "effect"
import type { WatchEvent } from "../api/Events.ts"
import type { Holder } from "../api/Problems.ts"
import type { AcquireError, AskError, NoNodeAnswers } from "./ClientErrors.ts"
import type { AcquireRequest } from "./engine/AcquireRequest.ts"
import type { Client } from "./engine/Client.ts"
import { acquireHeld, asWorkOf, CurrentLock, lockOf, whileHeld } from "./Lock.ts"

/**
 * The present leader, as all clients can see it.
 *
 * @example
 * ```ts
 * import { Effect, Stream } from "effect"
 * import { type Leader, LockClient } from "holdfast"
 *
 * const show = (leader: Leader | null) => leader === null ? "nobody leads" : `${leader.label} leads: ${leader.value}`
 *
 * const program = Effect.gen(function*() {
 *   const { observe } = (yield* LockClient).elect("scheduler")
 *   yield* observe.pipe(Stream.take(1), Stream.runForEach((leader) => Effect.log(show(leader))))
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface Leader {
  /** The label of the leader's client. */
  readonly label: string
  /** Its fencing token. Later leaders have greater tokens. */
  readonly token: number
  /** The `value` with which the leader campaigned. */
  readonly value: string | null
}

type Engine = Client["Service"]

/**
 * Runs the effect whenever this client is elected, and campaigns again when the leadership is lost. Ends when the
 * effect ends.
 */
export const lead = <A, E, R>(
  client: Engine,
  request: AcquireRequest,
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E | AcquireError, Exclude<R, CurrentLock>> => {
  const term = Effect.scoped(Effect.flatMap(acquireHeld(client, request), (held) => {
    const led = Effect.provideService(effect, CurrentLock, lockOf(client, held))
    // The effect may fail with the loss of a lock of its own.
    return whileHeld([held], Effect.exit(asWorkOf([held], led)))
  }))
  type Term = Effect.Effect<Exit.Exit<A, E>, AcquireError, Exclude<R, CurrentLock>>
  const terms: Term = Effect.catchTag(term, "LockLost", () => Effect.suspend(() => terms)) as Term
  return Effect.flatMap(terms, (exit) => exit)
}

/** The present leader, and each later one; null while there is none. */
export const observe = (client: Engine, name: string): Stream.Stream<Leader | null, AskError | NoNodeAnswers> =>
  client.watch(name).pipe(
    Stream.filter((event) => isAbout(event, name)),
    Stream.mapEffect(() => Effect.map(client.get(name), ({ holders }) => leaderOf(holders[0]))),
    Stream.changesWith((one, other) => one?.token === other?.token)
  )

/** Whether the leader may have changed. At its start and at a gap a watch may have missed a change. */
const isAbout = (event: WatchEvent, name: string): boolean => {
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
