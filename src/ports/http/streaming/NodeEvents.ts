/**
 * Sends the `node` event of the streaming API to each connection: once at the start, and again after every change.
 */
import { Effect, Latch, type Scope } from "effect"
import type { Caller } from "../../../server/access/Caller.ts"
import { LocalNode } from "../../../server/LocalNodeState.ts"
import * as CoalescedTimers from "../../../time/CoalescedTimers.ts"

export type Subscribe = (caller: Caller, send: (event: string) => void) => Effect.Effect<void, never, Scope.Scope>

interface NodeState {
  readonly nodeId: string
  readonly leaderId: string | null
  readonly ready: boolean
}

const pollMillis = 250

/** One fiber polls for all connections, and only while there are any. */
export const make = Effect.fnUntraced(function*(limits: Readonly<Record<string, number>>) {
  const node = yield* LocalNode
  const subscribers = new Set<(state: NodeState) => void>()
  const hasSubscribers = yield* Latch.make()
  // Unlike the readiness probe, `ready` ignores an election, during which no other node could serve the client either.
  const readState = Effect.map(node.status, ({ leaderId, nodeId, stalled, tooSlow }): NodeState => ({
    nodeId,
    leaderId,
    ready: (node.freshness.staleness ?? stalled ?? tooSlow) === null
  }))
  let published = ""
  const publishChanges = (state: NodeState) => {
    const version = `${state.leaderId} ${state.ready} ${node.accessChanges()}`
    if (version === published) return
    published = version
    for (const update of subscribers) update(state)
  }
  const poll = Effect.map(readState, (state) => {
    publishChanges(state)
    if (subscribers.size === 0) hasSubscribers.closeUnsafe()
  })
  yield* Effect.forkScoped(
    Effect.forever(hasSubscribers.whenOpen(Effect.andThen(CoalescedTimers.pause(pollMillis), poll)))
  )

  const subscribe: Subscribe = Effect.fnUntraced(function*(caller, send) {
    let sent: NodeState & { readonly sessions: number | null } | undefined
    const update = (state: NodeState) => {
      const sessions = node.sessionLimit(caller)
      if (sent?.ready === state.ready && sent.leaderId === state.leaderId && sent.sessions === sessions) return
      sent = { ...state, sessions }
      send(JSON.stringify({ event: "node", ...state, limits: { ...limits, sessions } }))
    }
    yield* Effect.acquireRelease(
      Effect.map(readState, (state) => {
        // All subscribers must have the published state, or a change back to it would not be sent.
        publishChanges(state)
        update(state)
        subscribers.add(update)
      }),
      () => Effect.sync(() => subscribers.delete(update))
    )
    yield* hasSubscribers.open
  })
  return subscribe
})
