/**
 * A node whose state machine differs from those of the majority. Its log, term and vote are sound, so the node still
 * votes and acknowledges entries. It must not lead until a snapshot of the majority has replaced its state.
 */
import { Action } from "./Action.ts"
import * as Compaction from "./Compaction.ts"
import { logIndex } from "./Entry.ts"
import * as RaftLog from "./RaftLog.ts"
import { isLeading, type RaftState } from "./RaftState.ts"
import * as Resignation from "./Resignation.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"
import { stepDown } from "./TermRule.ts"

/** A leader resigns, and a candidate abandons its campaign. */
export const detected = (before: RaftState): Step => {
  const state = { ...before, isDiverged: true }
  if (isLeading(state)) return Resignation.resign(state, "diverged")
  return state.role._tag === "Follower" ? nothing(state) : stepDown(state)
}

/**
 * Installs a snapshot of the majority. The sender need not be leader, and this node may already have applied the
 * snapshot's last entry. The snapshot is declined unless the log contains that entry, so no entry is ever discarded.
 */
export const repair = (state: RaftState, snapshot: Snapshot): Step => {
  if (!state.isDiverged || RaftLog.termAt(state.log, snapshot.index) !== snapshot.term) return nothing(state)
  const committed = { ...state, commitIndex: logIndex(Math.max(state.commitIndex, snapshot.index)) }
  return andThen(
    [committed, [Action.InstallSnapshot({ snapshot, keepsLog: true })]],
    (s) => Compaction.adopt(s, snapshot)
  )
}

export const repaired = (state: RaftState): Step => nothing({ ...state, isDiverged: false })
