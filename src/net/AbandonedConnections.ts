/**
 * Detects connections whose clients gave up while they waited in a queue. After an outage, these can be most
 * connections, and serving them would keep the queue so long that the next clients give up too.
 */
import { Effect } from "effect"
import type { Socket } from "node:net"

/** Only the connections beyond this number in one second are checked, because the check delays a connection. */
export const uncheckedPerSecond = 50

/** Node.js reads the data of a new socket, and then its end, in separate iterations of the event loop. */
const untilEndIsRead = Effect.replicateEffect(Effect.yieldNow, 3, { discard: true })

/** Creates the check for one port. It consumes no data of a connection that is still open. */
export const makeIsAbandoned = (): (net: Socket) => Effect.Effect<boolean> => {
  let since = -Infinity
  let count = 0
  return (net) =>
    Effect.clockWith((clock) => {
      const now = Number(clock.monotonicTimeNanosUnsafe()) / 1e6
      if (now - since >= 1_000) [since, count] = [now, 0]
      return ++count > uncheckedPerSecond ? endsDuring(net, untilEndIsRead) : Effect.succeed(false)
    })
}

/** Whether the connection ends before `wait` does, which interrupts `wait`. An open connection keeps its data. */
export const endsDuring = Effect.fnUntraced(function*(net: Socket, wait: Effect.Effect<void>) {
  // A socket reports its end only after its data has been consumed.
  const chunks: Array<Uint8Array> = []
  const onData = (chunk: Uint8Array) => {
    if (chunks.push(chunk) > 1) net.pause()
  }
  net.on("data", onData).resume()
  yield* Effect.raceFirst(untilEnded(net), wait)
  net.off("data", onData).pause()
  if (!net.readable) return true
  for (const chunk of chunks.toReversed()) net.unshift(chunk)
  return false
})

/** Waits until the client has closed a connection that has no unread data. */
export const untilEnded = (net: Socket): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const onEnd = () => resume(Effect.void)
    if (!net.readable) return onEnd()
    net.on("end", onEnd).on("close", onEnd)
    return Effect.sync(() => net.off("end", onEnd).off("close", onEnd))
  })
