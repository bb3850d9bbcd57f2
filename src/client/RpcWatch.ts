/**
 * Watches locks for as long as the caller wants. If a node is lost, the next one continues after the last event, so
 * no event comes twice; if events are missing, the watch reports a gap.
 *
 * It fails only at the start: if no node answers, or if the first events cannot be read. Later it reports that no
 * node answers, and goes on trying.
 */
import { Effect, Stream } from "effect"
import type { HostAndPort } from "../api/Address.ts"
import type { WatchEvent } from "../api/Events.ts"
import { isNotAllowed, type NotAllowed } from "../api/LaterProblems.ts"
import { Overloaded } from "../api/Problems.ts"
import { connectToAny } from "./AdminClient.ts"
import { describeRpcError, isConnectionError, NoAnswer, type NoNodeAnswers, unreachableError } from "./ClientErrors.ts"
import { expandNodes } from "./transport/NodeResolution.ts"
import { WatchCursor } from "./WatchCursor.ts"

/** What happened to the connection between the events. */
export type ConnectionEvent =
  | { readonly event: "watching"; readonly address: string }
  | { readonly event: "lost"; readonly message: string }

export type WatchUpdate = WatchEvent | ConnectionEvent

export interface WatchOptions {
  readonly nodes: ReadonlyArray<HostAndPort>
  readonly prefix: string
  readonly onUpdate: (watched: WatchUpdate) => Effect.Effect<void>
}

export const watchEvents = Effect.fnUntraced(
  function*({ nodes, prefix, onUpdate }: WatchOptions): Effect.fn.Return<never, NoNodeAnswers | NotAllowed> {
    const heard = new WatchCursor()
    let hasBegun = false
    const listen = Effect.gen(function*() {
      const { address, rpc } = yield* connectToAny(yield* expandNodes(nodes))
      hasBegun = true
      // A node begins its stream with an event that says where the stream starts.
      let isNew = true
      const hear = (event: WatchEvent) => {
        const toldBefore = isNew ? onUpdate({ event: "watching", address }) : Effect.void
        isNew = false
        return Effect.andThen(toldBefore, Effect.forEach(heard.hear(event), onUpdate, { discard: true }))
      }
      const { after } = heard
      const events = rpc.watch(after === undefined ? { prefix } : { prefix, after })
      const told = Stream.runForEach(events, hear)
      const failure = yield* Effect.match(Effect.catchDefect(told, Effect.fail), {
        onSuccess: () => null,
        onFailure: (error: unknown) => error
      })
      heard.ended()
      if (failure === null) return `${address}: ended the stream`
      if (isNotAllowed(failure)) return yield* Effect.fail(failure)
      if (isConnectionError(failure) || failure instanceof Overloaded) return `${address}: ${whyOf(failure)}`
      if (heard.after === undefined) {
        hasBegun = false
        return yield* unreachableError([new NoAnswer({ address, why: unreadable })])
      }
      yield* onUpdate(heard.passOver(heard.after))
      return `${address}: ${unreadable}`
    })
    while (true) {
      const why: string = yield* Effect.scoped(listen).pipe(
        Effect.catchTag("NoNodeAnswers", (error) => hasBegun ? Effect.succeed(error.message) : Effect.fail(error))
      )
      yield* onUpdate({ event: "lost", message: why })
      yield* Effect.sleep(pauseMillis)
    }
  }
)

const unreadable = "tells what this release cannot read"

const whyOf = (error: unknown): string =>
  isConnectionError(error) || !(error instanceof Error) ? describeRpcError(error) : error.message

const pauseMillis = 500
