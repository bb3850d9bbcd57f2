/**
 * Races an overdue call against copies of it on other nodes. All nodes commit through one log, and the original has a
 * head start, so a copy wins only if the current node or connection is slow, or the node rejects what another accepts.
 *
 * A copy has the ID of the original, and its outcome completes the same call. A lease thus counts from before the
 * original was sent, which is also before the copy was sent. If a rejected original has been retried in the meantime,
 * the copy's outcome only selects the node, and the call is sent again there.
 */
import { Effect, Latch } from "effect"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { Link } from "../transport/ClientTransport.ts"
import { type Batch, type Dispatcher, responseMillisMax, tickMillis } from "./Dispatcher.ts"
import type { Call } from "./PendingCall.ts"
import { staggered } from "./Staggered.ts"

export type OnOutcomes = (outcomes: ReadonlyArray<Outcome>) => void

/** Opens a connection. The caller of `hedge` owns it. */
type Open<A> = (address: string, onOutcomes: OnOutcomes) => Effect.Effect<A, unknown>

interface Copy {
  readonly id: number
  readonly batch: () => Batch
  readonly isAwaited: () => boolean
}

interface Winner<A> {
  readonly opened: A
  /** Passes the connection's outcomes, past and future, to the dispatcher. */
  readonly deliver: () => void
}

/**
 * Sends copies of the call to these nodes, each after the previous copy has failed or is overdue too. Returns the
 * connection whose copy succeeded first, or null if the call was completed first or no copy succeeded.
 */
export const hedge = <A extends { readonly link: Link }>(
  dispatcher: Dispatcher,
  call: Call,
  addresses: ReadonlyArray<string>,
  open: Open<A>
): Effect.Effect<Winner<A> | null> => {
  const { id } = call
  const isAwaited = () => (call.id === id || call.rejectedSince !== Infinity) && dispatcher.isOutstanding(call)
  const copy = { id, isAwaited, batch: () => dispatcher.copyOf(call, id) }
  const copies = addresses.map((address) => sendCopy(dispatcher, copy, (receive) => open(address, receive)))
  const first = staggered(copies, dispatcher.overdue.delayFor(call, dispatcher.now))
  // A call can be rejected indefinitely, and lost copies must not block the next hedge for that long.
  const endsAt = dispatcher.now + responseMillisMax
  const ended = Effect.repeat(Effect.sleep(tickMillis), { while: () => isAwaited() && dispatcher.now < endsAt })
  return Effect.raceFirst(Effect.orElseSucceed(first, () => null), Effect.as(ended, null)).pipe(
    Effect.map((winner) => isAwaited() ? winner : null)
  )
}

/** Succeeds if the copy succeeds. An error is not passed on, because the original may still succeed. */
const sendCopy = Effect.fnUntraced(function*<A extends { readonly link: Link }>(
  dispatcher: Dispatcher,
  { batch, id, isAwaited }: Copy,
  open: (onOutcomes: OnOutcomes) => Effect.Effect<A, unknown>
): Effect.fn.Return<Winner<A>, unknown> {
  const answered = Latch.makeUnsafe(false)
  let received: Array<Outcome> | null = []
  const outcome = () => received?.find((one) => "id" in one && one.id === id)
  if (!isAwaited()) return yield* Effect.fail("answered")
  const opened = yield* open((outcomes) => {
    if (received === null) return dispatcher.receive(outcomes)
    received.push(...outcomes)
    if (outcome() !== undefined) answered.openUnsafe()
  })
  if (!isAwaited()) return yield* Effect.fail("answered")
  yield* opened.link.send(batch())
  yield* Effect.raceFirst(answered.await, opened.link.ended)
  if (outcome()?._tag === "Failed") return yield* Effect.fail("rejected")
  const deliver = () => {
    const past = received ?? []
    received = null
    dispatcher.receive(past)
  }
  return { opened, deliver }
})
