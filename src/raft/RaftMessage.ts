/**
 * The messages between nodes about the log: those of figures 2 and 13 of the Raft paper, with pre-vote (dissertation
 * §9.6), fast back-up (§5.3), read rounds (dissertation §6.4) and leadership transfer (dissertation §3.10).
 *
 * A message does not name its sender: the connection that delivers it does.
 */
import { Schema } from "effect"
import { Entry, LogIndex, Term } from "./Entry.ts"
import { Snapshot } from "./Snapshot.ts"

export const RaftMessage = Schema.TaggedUnion({
  /**
   * Asks for a vote. With `preVote` it only asks whether the vote would be granted, and `term` is the term that would
   * begin. With `transfer` the leader itself has asked for this election.
   */
  RequestVote: {
    term: Term,
    preVote: Schema.Boolean,
    transfer: Schema.Boolean,
    lastLogIndex: LogIndex,
    lastLogTerm: Term
  },
  /**
   * The response to `RequestVote`. A granted pre-vote echoes the requested term; any other carries the voter's term.
   */
  Vote: { term: Term, preVote: Schema.Boolean, granted: Schema.Boolean },
  /** Replicates entries, announces the commit index, and keeps followers from campaigning. */
  AppendEntries: {
    term: Term,
    prevLogIndex: LogIndex,
    prevLogTerm: Term,
    entries: Schema.Array(Entry),
    leaderCommit: LogIndex,
    /** The leader's read round. The response echoes it. */
    round: Schema.Natural
  },
  /** The follower's synced log equals the leader's up to `matchIndex`. */
  Appended: { term: Term, matchIndex: LogIndex, round: Schema.Natural },
  /**
   * The follower has no entry that matches `prevLogIndex`. The leader should continue at `hintIndex`, whose term on
   * the follower is `hintTerm`, or before it.
   */
  AppendRejected: {
    term: Term,
    prevLogIndex: LogIndex,
    hintIndex: LogIndex,
    hintTerm: Term,
    round: Schema.Natural
  },
  /** The leader transfers leadership to the follower, which has the whole log: it should campaign at once. */
  TimeoutNow: { term: Term },
  /**
   * Replaces the entries up to the snapshot's index (figure 13). The bytes of the snapshot are sent separately, in
   * chunks. The core receives the message once all chunks have arrived and are verified. The response is `Appended`.
   */
  InstallSnapshot: { term: Term, snapshot: Snapshot, round: Schema.Natural }
})
export type RaftMessage = typeof RaftMessage.Type
