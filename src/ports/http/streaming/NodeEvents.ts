/**
 * Sends the `node` event of the streaming API to each connection: once at the start, and again after every change.
 */
import { Effect, type Scope } from "effect"
import { currentRelease } from "../../../data/Releases.ts"
import type { Caller } from "../../../server/access/Caller.ts"
import { LocalNode } from "../../../server/LocalNodeState.ts"
import { ClientDrain } from "../../../server/streams/ClientDrain.ts"
import * as StatePublisher from "../../../server/streams/StatePublisher.ts"

export type Subscribe = (caller: Caller, send: (event: string) => void) => Effect.Effect<void, never, Scope.Scope>

export const make = Effect.fnUntraced(function*(limits: Readonly<Record<string, number>>) {
  const [node, drain] = [yield* LocalNode, yield* ClientDrain]
  // Unlike the readiness probe, `ready` ignores an election, during which no other node could serve the client either.
  const onState = yield* StatePublisher.make(Effect.map(node.status, (status) => ({
    nodeId: status.nodeId,
    clusterId: status.clusterId ?? undefined,
    leaderId: status.leaderId,
    ready: (node.freshness.staleness ?? status.stalled ?? status.tooSlow) === null && !drain.isActive(),
    accessChanges: node.accessChanges()
  })))

  const subscribe: Subscribe = (caller, send) => {
    let sent = ""
    return onState(({ clusterId, leaderId, nodeId, ready }) => {
      const sessions = node.sessionLimit(caller)
      // Most changes to accounts do not affect this caller.
      const version = `${clusterId} ${leaderId} ${ready} ${sessions}`
      if (version === sent) return
      sent = version
      const state = { nodeId, clusterId, leaderId, ready, api: currentRelease.httpApi }
      send(JSON.stringify({ event: "node", ...state, backlogReports: true, limits: { ...limits, sessions } }))
    })
  }
  return subscribe
})
