/**
 * When a leader gives up its leadership although a quorum still responds, and whom it asks to take over.
 *
 * The rules predict whether another leader could commit. A wrong prediction costs an election, but is never unsafe.
 */
import type { StepDownReason } from "./Action.ts"
import { logIndex } from "./Entry.ts"
import type { DiskCondition } from "./Event.ts"
import * as LeadershipTransfer from "./LeadershipTransfer.ts"
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import { counts, storeIdOf } from "./Quorum.ts"
import * as RaftLog from "./RaftLog.ts"
import { isLeading, type Leading, membersOf, quorumOf, type RaftState } from "./RaftState.ts"
import * as Replication from "./Replication.ts"
import { withProgress } from "./ReplicationTargets.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"
import { stepDown } from "./TermRule.ts"

/** Steps down, and asks the successor to campaign immediately. */
export const resign = (
  state: Leading,
  reason: StepDownReason,
  successor: NodeId | null = LeadershipTransfer.bestSuccessor(state)
): Step => {
  const [, heartbeats] = Replication.heartbeat(state)
  const handOver = successor === null ? [] : [LeadershipTransfer.sendTimeoutNow(state, successor)]
  return andThen([state, [...heartbeats, ...handOver, { _tag: "SteppedDown", reason, successor }]], stepDown)
}

/**
 * A leader with a hung disk resigns if the other voters may form a faster quorum: each of them either keeps up with
 * the log or is unreachable from here. If their disks are stalled too, another leader would not help. A full disk needs
 * an operator, so the leader resigns in any case, and requests fail instead of waiting.
 */
export const diskStalled = (state: RaftState, condition: DiskCondition): Step => {
  if (!isLeading(state)) return nothing(state)
  if (condition === "full") return resign(state, "disk-full")
  const { checkedIndexes, persisted, progress } = state.role
  const mayBeFaster = (id: NodeId): boolean => {
    const follower = progress.get(id)
    return follower !== undefined &&
      (!follower.active || follower.matchIndex >= Math.max(persisted + 1, checkedIndexes[0] ?? 0))
  }
  return formQuorum(state, mayBeFaster) ? resign(state, "disk-hung") : nothing(state)
}

/**
 * If an entry is still uncommitted after three quorum checks, returns a follower that could commit it, if there is one.
 *
 * Suppose that the leader needs a hung disk for its quorum, because it has lost its links to other voters. Those voters
 * campaign, but the remaining followers reject their pre-votes while the leader sends heartbeats. One of these
 * followers must take over. It needs the entry, and a quorum of the nodes that have the entry and of those whose
 * campaigns it has reported. A silent voter may be frozen, so it does not count without a report.
 */
export const unblockingSuccessor = (state: Leading): NodeId | null => {
  const { checkedIndexes: [overdue = 0], persisted, progress } = state.role
  if (state.commitIndex >= overdue) return null
  const keepsUp = (id: NodeId): boolean => {
    const follower = progress.get(id)
    return follower === undefined ? persisted >= overdue : follower.active && follower.matchIndex >= overdue
  }
  const reaches = (successor: NodeId, id: NodeId): boolean => progress.get(id)?.reporters.has(successor) === true
  return LeadershipTransfer.bestSuccessor(
    state,
    (successor) => keepsUp(successor) && formQuorum(state, (id) => keepsUp(id) || reaches(successor, id))
  )
}

/**
 * Whether the voters that satisfy `isIncluded` would form a quorum under another leader. Unlike `majorityOf`, this
 * counts a voter that has had no link to this leader in its term, and assumes that it still has its recorded disk.
 */
const formQuorum = (state: Leading, isIncluded: (id: NodeId) => boolean): boolean =>
  membersOf(state)
    .filter(({ nodeId, storeId }) => counts(state, nodeId, storeIdOf(state, nodeId) ?? storeId) && isIncluded(nodeId))
    .length >= quorumOf(state)

/** Records that the follower `by` has received a pre-vote request from `peer`. */
export const campaignReported = (state: RaftState, peer: NodeId, by: NodeId): Step => {
  const follower = isLeading(state) ? state.role.progress.get(peer) : undefined
  return nothing(isLeading(state) && follower ? withProgress(state, peer, Progress.campaigning(follower, by)) : state)
}

/**
 * Whether a follower reports the campaign of a peer with this sync time. A slow disk helps only if the leader's commits
 * are much slower still. Otherwise two leaders that each need a slow disk would resign in favor of each other forever.
 */
export const isWorthReporting = (state: RaftState, syncMillis: number, electionMillisMin: number): boolean => {
  const uncommitted = RaftLog.entryAt(state.log, logIndex(state.commitIndex + 1))
  const waitedMillis = uncommitted === undefined ? 0 : RaftLog.lastTime(state.log) - uncommitted.time
  // An acknowledgment takes up to two syncs.
  return syncMillis < electionMillisMin || 3 * syncMillis < waitedMillis
}
