/**
 * The leader's side of InstallSnapshot (§7): which followers get a snapshot, and what they are sent meanwhile.
 *
 * A follower receives a snapshot only if the next entry that it needs is no longer in the log. While the snapshot is in
 * flight, the follower receives heartbeats but no entries.
 */
import { Action } from "./Action.ts"
import { type LogIndex, logIndex } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import * as RaftLog from "./RaftLog.ts"
import type { Leading, RaftState } from "./RaftState.ts"
import { nothing, type Step, violated } from "./StepResult.ts"

/** Whether the entry that the follower needs next has been compacted away. */
export const isNeeded = ({ log }: RaftState, follower: Progress.Progress): boolean =>
  follower.mode !== "Snapshot" && follower.nextIndex <= log.start.index

/** Sends the newest snapshot that this node has. */
export const begin = (
  state: Leading,
  to: NodeId,
  follower: Progress.Progress
): readonly [Progress.Progress, Action] => {
  const { role: { round }, snapshot, term } = state
  if (snapshot === null || snapshot.index < state.log.start.index) {
    return violated("compaction (§7): the log starts after the newest snapshot")
  }
  const message = { _tag: "InstallSnapshot", term, snapshot, round } as const
  return [Progress.snapshotSent(follower, snapshot), Action.SendSnapshot({ to, message })]
}

/** Returns the `prevLogTerm` for the next AppendEntries to this follower. */
export const prevTerm = ({ log }: Leading, { nextIndex, snapshot }: Progress.Progress) =>
  snapshot?.term ?? RaftLog.termAt(log, logIndex(nextIndex - 1))!

/**
 * Resets the progress of a follower that has reconnected. The follower may have more entries than it has acknowledged,
 * so the leader probes the follower before sending a snapshot.
 */
export const reconnected = (state: RaftState, follower: Progress.Progress): Progress.Progress => {
  const known = Progress.disconnected(follower)
  return isNeeded(state, known) ? Progress.probeFrom(follower, logIndex(state.log.lastIndex + 1)) : known
}

export const failed = (state: Leading, peer: NodeId, index: LogIndex): Step => {
  const follower = state.role.progress.get(peer)
  if (follower?.snapshot?.index !== index) return nothing(state)
  const progress = new Map(state.role.progress).set(peer, Progress.snapshotFailed(follower, state.log.lastIndex))
  return nothing({ ...state, role: { ...state.role, progress } } satisfies Leading)
}
