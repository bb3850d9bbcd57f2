/**
 * The leader's side of log replication: sends entries and heartbeats to each follower, within that follower's flow
 * control limits (§5.3).
 */
import type { Action } from "./Action.ts"
import { type Entry, entryBytes, logIndex } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import * as RaftLog from "./RaftLog.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import { type Leading, memberOf, quorumOf } from "./RaftState.ts"
import * as SnapshotTransfer from "./SnapshotTransfer.ts"
import type { Step } from "./StepResult.ts"

/** Sends each follower its missing entries, within the limits on messages and bytes in flight. */
export const replicate = (state: Leading): Step => replicateTo(state, [...state.role.progress.keys()])

/** Like `replicate`, for the given followers. Disconnected followers are skipped. */
export const replicateTo = (state: Leading, peers: ReadonlyArray<NodeId>): Step => {
  // Copied only on a change, because most responses leave nothing to send.
  let changed: Map<NodeId, Progress.Progress> | undefined
  const actions: Array<Action> = []
  for (const to of peers) {
    const known = state.role.progress.get(to)
    if (!known || !state.links.has(to)) continue
    let follower = known
    const isNeeded = SnapshotTransfer.isNeeded(state, follower)
    // A removed follower is dropped rather than sent a snapshot. It learns of its removal from the next node it dials.
    if (isNeeded && !memberOf(state, to)) {
      changed ??= new Map(state.role.progress)
      changed.delete(to)
      continue
    }
    if (isNeeded) {
      const [waiting, action] = SnapshotTransfer.begin(state, to, follower)
      actions.push(action)
      follower = waiting
    }
    while (hasCapacity(state, follower)) {
      const bytesMax = Math.min(Progress.messageBytes(follower), state.settings.entriesBytesMax)
      const entries = RaftLog.sliceBytes(state.log, follower.nextIndex, bytesMax)
      actions.push(send(state, to, appendEntries(state, follower, entries)))
      follower = Progress.sent(follower, entries.at(-1)!.index, bytesOf(entries))
    }
    if (follower === known) continue
    changed ??= new Map(state.role.progress)
    changed.set(to, follower)
  }
  return [changed ? { ...state, role: { ...state.role, progress: changed } } : state, actions]
}

const hasCapacity = (state: Leading, follower: Progress.Progress): boolean => {
  if (follower.mode === "Snapshot" || follower.nextIndex > state.log.lastIndex) return false
  if (follower.mode === "Probe") return !follower.probing
  return follower.inflight.length < state.settings.inflightMax &&
    follower.inflightBytes < state.settings.inflightBytesMax
}

/**
 * Sends each follower a heartbeat: an empty AppendEntries that continues from the last entry sent. The heartbeat keeps
 * the follower from campaigning. If an earlier message was lost, the follower rejects the heartbeat, which reveals the
 * loss.
 */
export const heartbeat = (state: Leading): Step => heartbeatTo(state, [...state.role.progress.keys()])

/** Sends a heartbeat to the given followers. */
export const heartbeatTo = (state: Leading, peers: ReadonlyArray<NodeId>): Step => [
  state,
  peers.flatMap((to) => {
    const follower = state.role.progress.get(to)
    return follower && state.links.has(to) ? [send(state, to, appendEntries(state, follower, []))] : []
  })
]

/**
 * Sends a message to a follower, normally without waiting for the leader's disk (dissertation §10.2.1).
 *
 * There are two exceptions until the first entry of the term is durable. A sole voter wins before its term and vote are
 * durable, and could lead the same term again after a crash. And the first entry may bootstrap the cluster: if it
 * survived only on a node whose store ID it does not record, that node could not campaign, and its log would prevent
 * the other nodes from bootstrapping again.
 */
const send = (state: Leading, to: NodeId, message: RaftMessage): Action =>
  state.role.persisted < state.role.opening && (quorumOf(state) === 1 || memberOf(state, to)?.storeId === null)
    ? { _tag: "SendAfterSync", to, message }
    : { _tag: "Send", to, message }

const appendEntries = (state: Leading, follower: Progress.Progress, entries: ReadonlyArray<Entry>): RaftMessage => {
  const prevLogIndex = logIndex(follower.nextIndex - 1)
  // An object literal: `make` would check every entry again for every follower, at 0.3 µs each.
  return {
    _tag: "AppendEntries",
    term: state.term,
    prevLogIndex,
    prevLogTerm: SnapshotTransfer.prevTerm(state, follower),
    entries,
    leaderCommit: state.commitIndex,
    round: state.role.round
  }
}

const bytesOf = (entries: ReadonlyArray<Entry>): number =>
  entries.reduce((bytes, entry) => bytes + entryBytes(entry), 0)
