/**
 * Races an overdue call against copies of it on other nodes. All nodes commit through one log, and the original has a
 * head start, so a copy wins only if the current node or connection is slow, or the node rejects what another accepts.
 *
 * A copy has the ID of the original, and its outcome completes the same call. A lease thus counts from before the
 * original was sent, which is also before the copy was sent. If a rejected original has been retried in the meantime,
 * the copy's outcome only selects the node, and the call is sent again there.
 */
import { Data, Effect } from "effect"
import type { NoAnswer } from "../ClientErrors.ts"
import { type Connection, send } from "./Connections.ts"
import { type Dispatcher, responseMillisMax, tickMillis } from "./Dispatcher.ts"
import type { Call } from "./PendingCall.ts"
import { staggered } from "./Staggered.ts"

/** Opens a connection that buffers its outcomes. The caller of `hedge` owns the connection. */
type Open = Effect.Effect<Connection, NoAnswer>

/** A copy cannot win. A node's error is not passed on to the call, because the original may still succeed. */
class CopyFailed extends Data.TaggedError("CopyFailed")<{ readonly reason: "unneeded" | "rejected" }> {}

/**
 * Sends copies of the call over these connections, each after the previous copy has failed or is overdue too. Returns
 * the connection whose copy succeeded first, or null if the call was completed first or no copy succeeded.
 */
export const hedge = (
  dispatcher: Dispatcher,
  call: Call,
  targets: ReadonlyArray<Open>,
  isWanted: (connection: Connection) => boolean
): Effect.Effect<Connection | null> => {
  const { id } = call
  const isAwaited = () => (call.id === id || call.rejectedSince !== Infinity) && dispatcher.isOutstanding(call)
  const sendCopy = Effect.fnUntraced(function*(open: Open): Effect.fn.Return<Connection, CopyFailed | NoAnswer> {
    if (!isAwaited()) return yield* new CopyFailed({ reason: "unneeded" })
    const connection = yield* open
    if (!isAwaited() || !isWanted(connection)) return yield* new CopyFailed({ reason: "unneeded" })
    yield* send(connection, dispatcher.copyOf(call, id))
    const outcome = yield* Effect.raceFirst(connection.responses.outcomeOf(id), connection.link.ended)
    return outcome._tag === "Failed" ? yield* new CopyFailed({ reason: "rejected" }) : connection
  })
  const first = staggered(targets.map((open) => sendCopy(open)), dispatcher.overdue.delayFor(call, dispatcher.now))
  // A call can be rejected indefinitely, and lost copies must not block the next hedge for that long.
  const endsAt = dispatcher.now + responseMillisMax
  const ended = Effect.repeat(Effect.sleep(tickMillis), { while: () => isAwaited() && dispatcher.now < endsAt })
  return Effect.raceFirst(Effect.orElseSucceed(first, () => null), Effect.as(ended, null)).pipe(
    Effect.map((winner) => isAwaited() ? winner : null)
  )
}
