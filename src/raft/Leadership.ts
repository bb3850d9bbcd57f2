/**
 * The leader: it opens its term, appends proposals, handles responses, commits, and steps down if it loses its quorum
 * (§5.3, §5.4.2, §8; dissertation §6.2).
 */
import * as Compaction from "./Compaction.ts"
import { type Entry, entryBytes, type LogIndex, logIndex, type Payload } from "./Entry.ts"
import * as JoinRequests from "./JoinRequests.ts"
import * as LeadershipTransfer from "./LeadershipTransfer.ts"
import type { Membership, NodeId } from "./Membership.ts"
import * as MembershipChangeRule from "./MembershipChangeRule.ts"
import * as MembershipChanges from "./MembershipChanges.ts"
import * as Progress from "./Progress.ts"
import * as Promotion from "./Promotion.ts"
import { majorityOf } from "./Quorum.ts"
import * as QuorumCheck from "./QuorumCheck.ts"
import * as RaftLog from "./RaftLog.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import { appendEntries, isLeading, type Leading, memberOf, type RaftState, type Votes } from "./RaftState.ts"
import * as ReadIndex from "./ReadIndex.ts"
import * as Replication from "./Replication.ts"
import * as ReplicationTargets from "./ReplicationTargets.ts"
import * as Resignation from "./Resignation.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"
import * as SnapshotTransfer from "./SnapshotTransfer.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"
import * as StoreIdRecords from "./StoreIdRecords.ts"
import { adoptTerm, stepDown } from "./TermRule.ts"

type Appended = Extract<RaftMessage, { _tag: "Appended" }>
type AppendRejected = Extract<RaftMessage, { _tag: "AppendRejected" }>

/** Makes this node leader after it has won an election, and appends the first entry of the new term (§8). */
export const begin = (state: RaftState, votes: Votes): Step => {
  const leading: Leading = {
    ...state,
    role: {
      _tag: "Leader",
      progress: ReplicationTargets.of(state, state.log.lastIndex),
      opening: logIndex(state.log.lastIndex + 1),
      persisted: logIndex(0),
      round: 0,
      reads: [],
      transfer: null,
      checkedIndexes: [],
      heartbeats: 0,
      checkedHeartbeats: [],
      silentHeartbeatsMax: Infinity,
      uncommittedBytes: 0
    }
  }
  return append(leading, openingPayload(state, votes), RaftLog.lastTime(state.log))
}

/**
 * Returns the payload of a leader's first entry. In an empty log, this entry bootstraps the cluster: it records the
 * cluster ID and the store IDs of the nodes that elected the leader. It also records the store IDs of all other
 * connected members, which lets the cluster survive the loss of one of the electing nodes.
 */
const openingPayload = (state: RaftState, votes: Votes): Payload => {
  if (state.log.lastIndex > 0) return { _tag: "Noop" }
  const storeOf = (id: NodeId) => votes.get(id) ?? state.links.get(id)?.storeId ?? null
  const members = state.initialMembers.map((member) => ({ ...member, storeId: storeOf(member.nodeId) }))
  return { _tag: "Config", membership: { clusterId: state.newClusterId, members } }
}

/** Appends a batch of commands as one entry. Does nothing on a non-leader or during a leadership transfer. */
export const propose = (state: RaftState, bytes: Uint8Array<ArrayBuffer>, time: number): Step =>
  isLeading(state) && !LeadershipTransfer.isRunning(state)
    ? append(state, { _tag: "Command", bytes }, time)
    : nothing(state)

/**
 * Appends an entry that only advances the replicated clock. Unlike a proposal, this entry is allowed during a
 * leadership transfer. The clock thus keeps running, and a failed transfer extends leases by at most one tick interval
 * of an idle leader.
 */
export const moveClock = (state: RaftState, bytes: Uint8Array<ArrayBuffer>, time: number): Step =>
  isLeading(state) ? append(state, { _tag: "Command", bytes }, time) : nothing(state)

/** Whether the leader may append more entries without exceeding the limit on uncommitted bytes, or a lower one. */
export const hasCapacity = (state: RaftState, bytesMax = state.settings.uncommittedBytesMax): boolean =>
  !isLeading(state) || state.role.uncommittedBytes <= bytesMax

// The entry is sent to the followers while it is written to the leader's own disk (dissertation §10.2.1).
const append = (state: Leading, payload: Payload, time: number): Step => {
  const entry: Entry = {
    index: logIndex(state.log.lastIndex + 1),
    term: state.term,
    time: Math.max(time, RaftLog.lastTime(state.log)),
    payload
  }
  const uncommittedBytes = state.role.uncommittedBytes + entryBytes(entry)
  const appended = appendEntries(state, [entry])
  // If the entry adds a member, it is sent to that node too.
  const progress = payload._tag === "Config"
    ? ReplicationTargets.of(appended, state.log.lastIndex, state.role.progress)
    : state.role.progress
  const leading: Leading = { ...appended, role: { ...state.role, progress, uncommittedBytes } }
  return andThen([leading, [{ _tag: "PersistEntries", entries: [entry] }]], (s) => replicate(s))
}

const replicate = (state: RaftState): Step => isLeading(state) ? Replication.replicate(state) : nothing(state)

export const heartbeat = (state: RaftState): Step => isLeading(state) ? Replication.heartbeat(state) : nothing(state)

export const heartbeatDue = (state: RaftState): Step => {
  if (!isLeading(state)) return nothing(state)
  const counted: Leading = { ...state, role: { ...state.role, heartbeats: state.role.heartbeats + 1 } }
  return QuorumCheck.isOverdue(counted) ? loseQuorum(counted) : Replication.heartbeat(counted)
}

/**
 * Records that the leader's log is durable up to `index`. The leader counts toward the quorum only up to that index.
 */
export const persisted = (state: RaftState, index: LogIndex): Step => {
  if (!isLeading(state)) return nothing(state)
  const persisted = logIndex(Math.max(state.role.persisted, index))
  return advanceCommit({ ...state, role: { ...state.role, persisted } })
}

export const onAppended = (state: RaftState, from: NodeId, message: Appended): Step =>
  handleResponse(state, from, message, (follower) => Progress.acknowledged(follower, message.matchIndex))

export const onAppendRejected = (state: RaftState, from: NodeId, message: AppendRejected): Step =>
  handleResponse(state, from, message, (follower) => {
    if (!Progress.isCurrentRejection(follower, message.prevLogIndex)) return follower
    const agreed = RaftLog.lastIndexWithTermAtMost(state.log, message.hintIndex, message.hintTerm)
    // The logs agree only before the start of this log, so the follower needs compacted entries, and gets a snapshot.
    return Progress.probeFrom(follower, agreed === undefined ? state.log.start.index : logIndex(agreed + 1))
  })

/** Compacts the log after a new snapshot, and sends the snapshot to followers that need the deleted entries. */
export const snapshotTaken = (state: RaftState, snapshot: Snapshot): Step =>
  andThen(Compaction.adopt(state, snapshot), replicate)

export const snapshotFailed = (state: RaftState, peer: NodeId, index: LogIndex): Step =>
  isLeading(state) ? SnapshotTransfer.failed(state, peer, index) : nothing(state)

/**
 * Handles a follower's response: updates the follower's progress, and counts the response for the quorum check and the
 * ReadIndex round. The leader may then send entries, commit entries or confirm reads. Responses from older terms are
 * ignored.
 */
const handleResponse = (
  state: RaftState,
  from: NodeId,
  { round, term }: { readonly term: Appended["term"]; readonly round: number },
  change: (follower: Progress.Progress) => Progress.Progress
): Step => {
  if (term > state.term) return adoptTerm(state, term)
  const follower = isLeading(state) && term === state.term ? state.role.progress.get(from) : undefined
  if (!isLeading(state) || !follower) return nothing(state)
  const responded = Progress.responded(change(follower), round, state.role.heartbeats)
  const progress = new Map(state.role.progress).set(from, responded)
  const updated: Leading = { ...state, role: { ...state.role, progress } }
  const counted = andThen(Replication.replicateTo(updated, [from]), advanceCommit)
  const step = updated.role.reads.length === 0 ? counted : andThen(counted, ReadIndex.confirm)
  return updated.role.transfer === null && memberOf(updated, from) ? step : andThen(step, (s) => afterResponse(s, from))
}

/** After a follower's response, completes a pending leadership transfer or drops the follower if it was removed. */
const afterResponse = (state: RaftState, from: NodeId): Step =>
  isLeading(state) ? andThen(ReplicationTargets.dismiss(state, from), LeadershipTransfer.handOver) : nothing(state)

/** Commits up to the last entry stored on a majority, if that entry is from the current term (§5.4.2, figure 8). */
const advanceCommit = (state: RaftState): Step => {
  // After most heartbeats everything is already committed.
  if (!isLeading(state) || state.commitIndex === state.log.lastIndex) return nothing(state)
  const { role } = state
  const index = logIndex(
    majorityOf(state, (id) => id === state.self ? role.persisted : role.progress.get(id)?.matchIndex ?? 0)
  )
  if (index <= state.commitIndex || RaftLog.termAt(state.log, index) !== state.term) return nothing(state)
  const uncommittedBytes = role.uncommittedBytes - bytesBetween(state, state.commitIndex, index)
  const committed: Leading = { ...state, commitIndex: index, role: { ...role, uncommittedBytes } }
  const step: Step = [committed, [{ _tag: "Commit", index }]]
  // The next membership change waits until both of these entries are committed: see `MembershipChangeRule.isOpen`.
  const awaited = Math.max(role.opening, state.configs.at(-1)?.index ?? 0)
  return state.commitIndex < awaited && awaited <= index ? andThen(step, changeMembers) : step
}

/** Returns the total size of the current term's entries in the range (`from`, `to`]. */
const bytesBetween = ({ log, role }: Leading, from: LogIndex, to: LogIndex): number =>
  RaftLog.slice(log, logIndex(Math.max(from + 1, role.opening)), to)
    .reduce((bytes, entry) => bytes + entryBytes(entry), 0)

/** Appends the next automatic membership change, if the previous change is committed. */
export const changeMembers = (state: RaftState): Step => {
  if (!isLeading(state)) return nothing(state)
  // Until its removal is committed, a leader remains but does not count toward the quorum (dissertation §4.2.2).
  if (isRemovalCommitted(state)) return Resignation.resign(state, "removed")
  return MembershipChangeRule.isOpen(state)
    ? appendMembers(state, StoreIdRecords.due(state) ?? JoinRequests.due(state))
    : nothing(state)
}

/** Applies a membership change that an operator requested. A rejected change has no effect. */
export const changeRequested = (state: RaftState, change: MembershipChanges.Change): Step =>
  isLeading(state) && MembershipChanges.refusal(state, change) === null
    ? appendMembers(state, MembershipChanges.changed(state, change))
    : nothing(state)

const appendMembers = (state: Leading, membership: Membership | null): Step =>
  membership === null
    ? nothing(state)
    : append(state, { _tag: "Config", membership }, RaftLog.lastTime(state.log))

const isRemovalCommitted = (state: Leading): boolean =>
  memberOf(state, state.self) === undefined && (state.configs.at(-1)?.index ?? Infinity) <= state.commitIndex

/** The leader steps down if it has lost its quorum, and resigns if it keeps another node from committing. */
export const checkQuorum = (state: RaftState): Step => {
  if (!isLeading(state)) return nothing(state)
  if (QuorumCheck.fails(state)) return loseQuorum(state)
  const successor = QuorumCheck.isNew(state) ? null : Resignation.unblockingSuccessor(state)
  if (successor !== null) return Resignation.resign(state, "blocked", successor)
  return promote(state, LeadershipTransfer.checked(QuorumCheck.checked(state)))
}

const loseQuorum = (state: Leading): Step =>
  andThen([state, [{ _tag: "SteppedDown", reason: "no-quorum", successor: null }]], stepDown)

/** Promotes a learner that has caught up (dissertation §4.2.1). */
const promote = (before: Leading, state: Leading): Step => {
  const membership = MembershipChangeRule.isOpen(state) ? Promotion.due(before) : null
  return membership ? appendMembers(state, membership) : changeMembers(state)
}
