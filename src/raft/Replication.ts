/**
 * What a leader sends to each follower, and when: entries and heartbeats, within the bounds of each follower (§5.3).
 */
import type { Action } from "./Action.ts"
import { type Entry, entryBytes, logIndex } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import * as RaftLog from "./RaftLog.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import { type Leading, memberOf, quorumOf } from "./RaftState.ts"
import * as SnapshotTransfer from "./SnapshotTransfer.ts"
import type { Step } from "./Step.ts"

/** Sends every follower the entries that it lacks, as far as its bounds allow. */
export const replicate = (state: Leading): Step => replicateTo(state, [...state.role.progress.keys()])

/** Like `replicate`, for the given followers. Disconnected followers are skipped. */
export const replicateTo = (state: Leading, peers: ReadonlyArray<NodeId>): Step => {
  // Copied only on a change, because most responses leave nothing to send.
  let changed: Map<NodeId, Progress.Progress> | undefined
  const actions: Array<Action> = []
  for (const to of peers) {
    const known = state.role.progress.get(to)
    if (!known || !state.links.has(to)) continue
    let one = known
    const isNeeded = SnapshotTransfer.isNeeded(state, one)
    // A removed follower is dropped rather than sent a snapshot. It learns of its removal from the next node it dials.
    if (isNeeded && !memberOf(state, to)) {
      changed ??= new Map(state.role.progress)
      changed.delete(to)
      continue
    }
    if (isNeeded) {
      const [waiting, action] = SnapshotTransfer.begin(state, to, one)
      actions.push(action)
      one = waiting
    }
    while (hasRoom(state, one)) {
      const entries = RaftLog.sliceBytes(state.log, one.nextIndex, state.settings.entriesBytesMax)
      actions.push(send(state, to, appendEntries(state, one, entries)))
      one = Progress.sent(one, entries.at(-1)!.index, bytesOf(entries))
    }
    if (one === known) continue
    changed ??= new Map(state.role.progress)
    changed.set(to, one)
  }
  return [changed ? { ...state, role: { ...state.role, progress: changed } } : state, actions]
}

const hasRoom = (state: Leading, one: Progress.Progress): boolean => {
  if (one.mode === "Snapshot" || one.nextIndex > state.log.lastIndex) return false
  if (one.mode === "Probe") return !one.probing
  return one.inflight.length < state.settings.inflightMax && one.inflightBytes < state.settings.inflightBytesMax
}

/**
 * Sends every follower an AppendEntries without entries, directly after what was sent before. It keeps followers from
 * campaigning. If a message was lost, the follower's rejection shows it.
 */
export const beat = (state: Leading): Step => beatTo(state, [...state.role.progress.keys()])

/** Sends a heartbeat to the given followers. */
export const beatTo = (state: Leading, peers: ReadonlyArray<NodeId>): Step => [
  state,
  peers.flatMap((to) => {
    const one = state.role.progress.get(to)
    return one && state.links.has(to) ? [send(state, to, appendEntries(state, one, []))] : []
  })
]

/**
 * Entries need not wait for the leader's own disk (dissertation §10.2.1), but its term and vote must be durable. They
 * usually are, because a candidate persists them before it requests votes. The exception is a sole voter, which is
 * elected in the step that starts the term and could lead the same term again after a crash. Its messages wait.
 */
const send = (state: Leading, to: NodeId, message: RaftMessage): Action =>
  state.role.persisted < state.role.opening && quorumOf(state) === 1
    ? { _tag: "SendAfterSync", to, message }
    : { _tag: "Send", to, message }

const appendEntries = (state: Leading, one: Progress.Progress, entries: ReadonlyArray<Entry>): RaftMessage => {
  const prevLogIndex = logIndex(one.nextIndex - 1)
  // An object literal: `make` would check every entry again for every follower, at 0.3 µs each.
  return {
    _tag: "AppendEntries",
    term: state.term,
    prevLogIndex,
    prevLogTerm: SnapshotTransfer.prevTerm(state, one),
    entries,
    leaderCommit: state.commitIndex,
    round: state.role.round
  }
}

const bytesOf = (entries: ReadonlyArray<Entry>): number =>
  entries.reduce((bytes, entry) => bytes + entryBytes(entry), 0)
