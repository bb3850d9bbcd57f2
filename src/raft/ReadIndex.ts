/**
 * Linearizable reads without a log entry (dissertation §6.4).
 *
 * When a read arrives, the leader records its commit index. The read is confirmed once a quorum acknowledges a later
 * round of heartbeats. That acknowledgment proves that no newer leader had committed anything before the read arrived.
 */
import { Action } from "./Action.ts"
import { logIndex } from "./Entry.ts"
import { majorityOf } from "./Quorum.ts"
import { isLeading, type Leading, type RaftState } from "./RaftState.ts"
import * as Replication from "./Replication.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"

/** Starts a linearizable read on the leader. Does nothing on other nodes, where the request router handles the read. */
export const request = (state: RaftState, read: number): Step => {
  if (!isLeading(state)) return nothing(state)
  const { role } = state
  const round = role.round + 1
  // Entries of earlier terms may be committed without this leader knowing it yet. All of them are before the entry
  // that opened its term, so a read waits for that entry (§8).
  const index = logIndex(Math.max(state.commitIndex, role.opening))
  const next: Leading = { ...state, role: { ...role, round, reads: [...role.reads, { read, index, round }] } }
  return andThen(Replication.heartbeat(next), confirm)
}

/** Confirms the reads whose round a quorum has acknowledged. */
export const confirm = (state: RaftState): Step => {
  if (!isLeading(state) || state.role.reads.length === 0) return nothing(state)
  const { role } = state
  const round = majorityOf(state, (id) => id === state.self ? role.round : role.progress.get(id)?.round ?? 0)
  const confirmed = role.reads.filter((read) => read.round <= round)
  if (confirmed.length === 0) return nothing(state)
  return [
    { ...state, role: { ...role, reads: role.reads.filter((read) => read.round > round) } },
    confirmed.map(({ index, read }) => Action.ConfirmRead({ read, index }))
  ]
}
