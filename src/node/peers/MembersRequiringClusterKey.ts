/**
 * Reports which members are known to require the cluster key from their peers. Authentication can be enabled only if
 * all members do; otherwise an unauthenticated peer could still connect to the cluster.
 */
import { LogIndex } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { membersOf, type RaftState } from "../../raft/RaftState.ts"
import type { Peers } from "./Peers.ts"
import type { StaleStoreDetector } from "./StaleStoreDetector.ts"

/** What this node knows about a member's use of the cluster key. */
export interface KeyHolder {
  readonly nodeId: NodeId
  readonly isLinked: boolean
  readonly hasKey: boolean
  /** The highest log index known to be on the member's disk. A leader may have applied later entries. */
  readonly matchIndex: LogIndex
}

/** Lists the key status of all members, including this node. The caller must check that this node has the key. */
export const list = (
  state: RaftState,
  peers: Pick<Peers, "get">,
  staleStores: Pick<StaleStoreDetector, "markOf">
): ReadonlyArray<KeyHolder> =>
  membersOf(state).map(({ nodeId, storeId }) => {
    const isSelf = nodeId === state.self
    const { isConnected, isEncrypted } = peers.get(nodeId)
    return {
      nodeId,
      isLinked: isSelf || isConnected,
      hasKey: isSelf || isEncrypted,
      matchIndex: staleStores.markOf(storeId)?.matchIndex ?? LogIndex.make(0)
    }
  })
