/**
 * The nodes that a leader replicates to: all other members, plus any removed node that has not yet learned of its
 * removal. A node that learns of its removal stops, instead of requesting votes forever (dissertation §4.2.3).
 */
import type { LogIndex } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import { type Leading, memberOf, membersOf, type RaftState } from "./RaftState.ts"
import * as Replication from "./Replication.ts"
import { nothing, type Step } from "./StepResult.ts"

type Followers = ReadonlyMap<NodeId, Progress.Progress>

/** Returns the progress of every follower. A new follower is initially assumed to have the log up to `lastIndex`. */
export const of = (state: RaftState, lastIndex: LogIndex, known: Followers = new Map()): Followers => {
  const progress = new Map(known)
  for (const { nodeId } of membersOf(state)) {
    if (nodeId === state.self || known.has(nodeId)) continue
    progress.set(nodeId, Progress.initial(lastIndex, state.links.get(nodeId)?.storeId ?? null))
  }
  return progress
}

/**
 * Handles a follower's disconnect. If the follower is no longer a member, the leader stops tracking it. Such a follower
 * learns of its removal when it reconnects.
 */
export const lost = (state: Leading, peer: NodeId): Leading => {
  const follower = state.role.progress.get(peer)
  if (!follower) return state
  return memberOf(state, peer) ? withProgress(state, peer, Progress.disconnected(follower)) : without(state, peer)
}

/**
 * Stops replicating to a removed follower once the follower has the entry that removes it. A last heartbeat notifies
 * the follower that the entry is committed.
 */
export const dismiss = (state: Leading, peer: NodeId): Step => {
  const follower = state.role.progress.get(peer)
  const { index } = state.configs.at(-1)!
  if (!follower || memberOf(state, peer) || follower.matchIndex < index || state.commitIndex < index) {
    return nothing(state)
  }
  const [, actions] = Replication.heartbeatTo(withProgress(state, peer, Progress.disconnected(follower)), [peer])
  return [without(state, peer), actions]
}

export const withProgress = (state: Leading, peer: NodeId, follower: Progress.Progress): Leading => ({
  ...state,
  role: { ...state.role, progress: new Map(state.role.progress).set(peer, follower) }
})

const without = (state: Leading, peer: NodeId): Leading => ({
  ...state,
  role: { ...state.role, progress: new Map([...state.role.progress].filter(([id]) => id !== peer)) }
})
