/**
 * The follower's side of InstallSnapshot (§7, figure 13). The Raft core receives the message only after the whole
 * snapshot has been fetched and verified, and then decides whether to install the snapshot.
 *
 * Installation never loses a committed entry, and is acknowledged only after the snapshot is durable.
 */
import { Action } from "./Action.ts"
import * as AppendEntriesHandler from "./AppendEntriesHandler.ts"
import * as Compaction from "./Compaction.ts"
import type { NodeId } from "./Membership.ts"
import * as RaftLog from "./RaftLog.ts"
import { RaftMessage } from "./RaftMessage.ts"
import type { RaftState } from "./RaftState.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"

type InstallSnapshot = Extract<RaftMessage, { _tag: "InstallSnapshot" }>

export const onInstallSnapshot = (state: RaftState, from: NodeId, message: InstallSnapshot): Step => {
  const { round, snapshot: { index, term } } = message
  if (message.term < state.term) {
    return [state, [AppendEntriesHandler.reject(state, from, { prevLogIndex: index, prevLogTerm: term, round: 0 })]]
  }
  const installed = andThen(AppendEntriesHandler.follow(state, from, message), (s) => install(s, message.snapshot))
  const acknowledge = Action.SendAfterSync({
    to: from,
    message: RaftMessage.cases.Appended.make({ term: installed[0].term, matchIndex: index, round })
  })
  return andThen(installed, (s) => [s, [acknowledge]])
}

/**
 * Installs a snapshot. If this node has already committed the snapshot's entries, the snapshot is acknowledged and
 * ignored (§5.4.3).
 */
const install = (state: RaftState, snapshot: Snapshot): Step => {
  if (snapshot.index <= state.commitIndex) return nothing(state)
  const keepsLog = RaftLog.termAt(state.log, snapshot.index) === snapshot.term
  const committed: RaftState = { ...(keepsLog ? state : restarted(state, snapshot)), commitIndex: snapshot.index }
  return andThen(
    [committed, [Action.InstallSnapshot({ snapshot, keepsLog })]],
    (s) => Compaction.adopt(s, snapshot)
  )
}

/**
 * Discards the whole log. Used when the log does not contain the snapshot's last entry (figure 13, step 7). If the log
 * does contain that entry, the caller keeps the later entries and their memberships instead (step 6).
 */
const restarted = (state: RaftState, { configIndex, index, membership, term, time }: Snapshot): RaftState => {
  // The committed memberships are kept: from the snapshot this node may learn that it was removed.
  const past = state.configs.filter((config) => config.index <= state.commitIndex && config.index < configIndex)
  const log = RaftLog.empty({ index, term, time })
  return { ...state, log, configs: [...past, { index: configIndex, membership }] }
}
