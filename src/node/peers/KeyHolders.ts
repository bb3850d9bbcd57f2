/**
 * Reports which members are certain to accept only peers that have the cluster key. Authentication can be required
 * only when no member is an unauthenticated way into the cluster.
 */
import { oldestThatReads } from "../../older/node/OldMembers.ts"
import { LogIndex } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { membersOf, type RaftState } from "../../raft/RaftState.ts"
import type { Peers } from "./Peers.ts"
import type { StaleStoreDetector } from "./StaleStoreDetector.ts"

/** What this node knows about a member's use of the cluster key. */
export interface KeyHolder {
  readonly nodeId: NodeId
  readonly isLinked: boolean
  /** The member runs a release without cluster keys. */
  readonly isOld: boolean
  readonly hasKey: boolean
  /** The member certainly has the log on disk up to this index. A leader may have applied more. */
  readonly matchIndex: LogIndex
}

/** All members, including this node. The caller has checked that this node has the key. */
export const list = (
  state: RaftState,
  peers: Pick<Peers, "get">,
  staleStores: Pick<StaleStoreDetector, "markOf">
): ReadonlyArray<KeyHolder> =>
  membersOf(state).map(({ nodeId, storeId }) => {
    const isSelf = nodeId === state.self
    const { isConnected, isEncrypted, version = 0 } = peers.get(nodeId)
    return {
      nodeId,
      isLinked: isSelf || isConnected,
      isOld: !isSelf && version < oldestThatReads,
      hasKey: isSelf || isEncrypted,
      matchIndex: staleStores.markOf(storeId)?.matchIndex ?? LogIndex.make(0)
    }
  })
