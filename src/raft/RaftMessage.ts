/**
 * The Raft messages: those of figures 2 and 13 of the Raft paper, extended with pre-vote (dissertation §9.6), fast log
 * backtracking (§5.3), ReadIndex rounds (dissertation §6.4) and leadership transfer (dissertation §3.10).
 *
 * A message does not name its sender, because the connection identifies the sender.
 */
import { Schema } from "effect"
import { Entry, LogIndex, Term } from "./Entry.ts"
import { Snapshot } from "./SnapshotMetadata.ts"

export const RaftMessage = Schema.TaggedUnion({
  /**
   * Requests a vote. If `preVote` is set, the message only asks whether the vote would be granted, and `term` is the
   * proposed term. The `transfer` flag means that the current leader requested this election.
   */
  RequestVote: {
    term: Term,
    preVote: Schema.Boolean,
    transfer: Schema.Boolean,
    lastLogIndex: LogIndex,
    lastLogTerm: Term
  },
  /**
   * The response to `RequestVote`. `term` is the voter's term, except that a granted pre-vote echoes the requested
   * term.
   */
  Vote: { term: Term, preVote: Schema.Boolean, granted: Schema.Boolean },
  /** Replicates entries, announces the commit index, and keeps followers from campaigning. */
  AppendEntries: {
    term: Term,
    prevLogIndex: LogIndex,
    prevLogTerm: Term,
    entries: Schema.Array(Entry),
    leaderCommit: LogIndex,
    /** The leader's current ReadIndex round, which the response echoes. */
    round: Schema.Natural
  },
  /** The follower's synced log equals the leader's up to `matchIndex`. */
  Appended: { term: Term, matchIndex: LogIndex, round: Schema.Natural },
  /**
   * The follower has no entry that matches `prevLogIndex`. The leader should retry at or before `hintIndex`. `hintTerm`
   * is the term of the follower's entry at that index.
   */
  AppendRejected: {
    term: Term,
    prevLogIndex: LogIndex,
    hintIndex: LogIndex,
    hintTerm: Term,
    round: Schema.Natural
  },
  /** Asks a fully caught-up follower to campaign immediately, to complete a leadership transfer. */
  TimeoutNow: { term: Term },
  /**
   * Replaces the entries up to the snapshot's index (figure 13). The bytes of the snapshot are sent separately, in
   * chunks. The core receives the message once all chunks have arrived and are verified. The response is `Appended`.
   */
  InstallSnapshot: { term: Term, snapshot: Snapshot, round: Schema.Natural }
})
export type RaftMessage = typeof RaftMessage.Type
