/**
 * Log compaction (§7). After a snapshot, a node deletes the entries that the snapshot covers. The most recent entries
 * are retained, so that a slightly lagging follower receives entries instead of repeated snapshots.
 *
 * Only entries covered by a durable snapshot are ever deleted.
 */
import { Action } from "./Action.ts"
import { type LogIndex, logIndex } from "./Entry.ts"
import type { Progress } from "./Progress.ts"
import * as RaftLog from "./RaftLog.ts"
import { configAt, isLeading, type RaftState } from "./RaftState.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"
import { nothing, type Step } from "./StepResult.ts"

/** Returns the metadata for a snapshot taken after entry `index`. That entry must still be in the log. */
export const snapshotAt = (state: RaftState, index: LogIndex): Snapshot => {
  const { term, time } = RaftLog.positionAt(state.log, index)!
  const { index: configIndex, membership } = configAt(state, index)!
  return { index, term, time, configIndex, membership }
}

/**
 * Records a snapshot that was taken locally or received from the leader, and compacts the log. Ignores a snapshot that
 * is not newer than the current snapshot.
 */
export const adopt = (state: RaftState, snapshot: Snapshot): Step => {
  if (snapshot.index <= (state.snapshot?.index ?? 0)) return nothing(state)
  const first = state.configs.findIndex(({ index }) => index >= snapshot.configIndex)
  const configs = state.configs.slice(Math.max(0, first - pastConfigsMax))
  const adopted: RaftState = { ...state, snapshot, configs }
  const to = compactableTo(adopted, snapshot.index)
  if (to <= state.log.start.index) return nothing(adopted)
  return [{ ...adopted, log: RaftLog.compact(state.log, to) }, [Action.CompactLog({ to })]]
}

/**
 * How many memberships from before the snapshot are retained. Old memberships never take effect again. They are used
 * only to recognize a former member, which may be this node itself or a node that asks to join.
 */
const pastConfigsMax = 16

/**
 * Returns the index up to which the log can be compacted. The last `retainedEntries` entries are kept, because
 * a follower that is down may return under another leader. Older entries are also kept if a connected follower needs
 * them. In either case, at most `retainedBytes` are kept.
 */
const compactableTo = (state: RaftState, covered: LogIndex): LogIndex => {
  const { retainedBytes, retainedEntries } = state.settings
  const wanted = Math.min(covered - retainedEntries, ...followerLastIndexes(state))
  return logIndex(Math.max(wanted, RaftLog.firstIndexWithin(state.log, covered, retainedBytes)))
}

/**
 * The last index that each connected follower has, or will have once the snapshot in flight is installed.
 */
const followerLastIndexes = (state: RaftState): ReadonlyArray<LogIndex> =>
  isLeading(state)
    ? [...state.role.progress].flatMap(([id, follower]) => state.links.has(id) ? lastIndexOf(follower) : [])
    : []

const lastIndexOf = ({ matchIndex, mode, snapshot }: Progress): ReadonlyArray<LogIndex> =>
  snapshot !== null ? [snapshot.index] : mode === "Replicate" ? [matchIndex] : []
