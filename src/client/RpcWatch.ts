/**
 * Watches locks over RPC until interrupted. If a node fails, the watch resumes on the next node after the last received
 * event, so no event is delivered twice. Missed events are reported as a gap.
 *
 * The watch fails at the start if no node responds or the first events cannot be decoded. Once started, the watch
 * reports outages and keeps retrying.
 */
import { Effect, Stream } from "effect"
import { formatAddress, type HostAndPort } from "../api/Address.ts"
import type { WatchEvent } from "../api/Events.ts"
import { isNotAllowed, type NotAllowed, Overloaded, Unauthenticated } from "../api/Problems.ts"
import { connectToAny } from "./AdminClient.ts"
import { describeRpcError, isConnectionError, NoAnswer, type NoNodeAnswers, unreachableError } from "./ClientErrors.ts"
import { expandNodes } from "./transport/DnsDiscovery.ts"
import { WatchCursor, whileReady } from "./WatchCursor.ts"

/** A change in the state of the watch's connection. */
export type ConnectionEvent =
  | { readonly event: "watching"; readonly address: string }
  | { readonly event: "lost"; readonly message: string }

export type WatchUpdate = WatchEvent | ConnectionEvent

export interface WatchOptions {
  readonly nodes: ReadonlyArray<HostAndPort>
  readonly prefix: string
  readonly onUpdate: (update: WatchUpdate) => Effect.Effect<void>
}

export const watchEvents = Effect.fnUntraced(
  function*({ nodes, prefix, onUpdate }: WatchOptions): Effect.fn.Return<never, NoNodeAnswers | NotAllowed> {
    const cursor = new WatchCursor()
    let hasStarted = false
    let previous: string | null = null
    const listen = Effect.gen(function*() {
      const { address, rpc } = yield* connectToAny(startingAfter(previous, yield* expandNodes(nodes)))
      previous = address
      hasStarted = true
      // A node starts its stream with an event that gives the starting position.
      let isNew = true
      const onEvent = (event: WatchEvent) => {
        const announce = isNew ? onUpdate({ event: "watching", address }) : Effect.void
        isNew = false
        return Effect.andThen(announce, Effect.forEach(cursor.advance(event), onUpdate, { discard: true }))
      }
      const { after } = cursor
      const events = rpc.watch(after === undefined ? { prefix } : { prefix, after })
      const isReady = Effect.map(Effect.suspend(() => rpc.status()), ({ waitsFor }) => waitsFor === undefined)
      const consume = Stream.runForEach(whileReady(events, isReady), onEvent)
      // An event that cannot be decoded is a defect of the RPC client.
      const failure: unknown = yield* consume.pipe(
        Effect.match({ onSuccess: () => null, onFailure: (error) => error }),
        Effect.catchDefect(Effect.succeed)
      )
      cursor.ended()
      if (failure === null) return `${address}: ended the stream, or is not ready`
      // The identity token of an established watch may have expired. The next connection uses the current one.
      if (failure instanceof Unauthenticated && !isNew) return `${address}: ${failure.detail}`
      if (isNotAllowed(failure)) return yield* Effect.fail(failure)
      if (isConnectionError(failure) || failure instanceof Overloaded) return `${address}: ${describeError(failure)}`
      if (cursor.after === undefined) {
        hasStarted = false
        return yield* unreachableError([new NoAnswer({ address, why: undecodable })])
      }
      yield* onUpdate(cursor.skip(cursor.after))
      return `${address}: ${undecodable}`
    })
    while (true) {
      const why: string = yield* Effect.scoped(listen).pipe(
        Effect.catchTag("NoNodeAnswers", (error) => hasStarted ? Effect.succeed(error.message) : Effect.fail(error))
      )
      yield* onUpdate({ event: "lost", message: why })
      yield* Effect.sleep(reconnectMillis)
    }
  }
)

/** Rotates the nodes, because a node that has ended a watch may still accept connections. */
const startingAfter = (address: string | null, nodes: ReadonlyArray<HostAndPort>): ReadonlyArray<HostAndPort> => {
  const next = nodes.findIndex((node) => formatAddress(node) === address) + 1
  return [...nodes.slice(next), ...nodes.slice(0, next)]
}

const undecodable = "sent an event that this release cannot decode"

const describeError = (error: unknown): string =>
  isConnectionError(error) || !(error instanceof Error) ? describeRpcError(error) : error.message

const reconnectMillis = 500
