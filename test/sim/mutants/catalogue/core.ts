/**
 * Bugs in the Raft core. Most have occurred in other implementations.
 */
import type { Mutant } from "../Mutant.ts"

export const coreMutants: ReadonlyArray<Mutant> = [
  {
    name: "a vote is not persisted",
    file: "raft/Election.ts",
    from: "[next, [Action.PersistHardState({ hardState: hardStateOf(next) })]],",
    to: "[next, []],"
  },
  {
    name: "a node votes twice in one term",
    file: "raft/Election.ts",
    from: "(state.votedFor === null || state.votedFor === from) &&",
    to: ""
  },
  {
    name: "the vote is cleared by an append of the same term",
    file: "raft/AppendEntriesHandler.ts",
    from: "arm({ ...s, role: followerOf(from) }",
    to: "arm({ ...s, votedFor: null, role: followerOf(from) }"
  },
  {
    name: "a higher term is not persisted",
    file: "raft/TermRule.ts",
    from: "[next, [Action.PersistHardState({ hardState: hardStateOf(next) })]]",
    to: "[next, []]"
  },
  {
    name: "a vote is sent before the sync",
    file: "raft/Election.ts",
    from: "const vote = Action.SendAfterSync({",
    to: "const vote = Action.Send({"
  },
  {
    name: "a vote request is sent before the sync",
    file: "raft/Election.ts",
    from: "preVote ? Action.Send({ to, message }) : Action.SendAfterSync({ to, message })",
    to: "Action.Send({ to, message })"
  },
  {
    name: "an acknowledgment is sent before the sync",
    file: "raft/AppendEntriesHandler.ts",
    from: "const acknowledge: Action = {\n    _tag: \"SendAfterSync\"",
    to: "const acknowledge: Action = {\n    _tag: \"Send\""
  },
  {
    name: "a leader counts itself before its own sync",
    file: "raft/Leadership.ts",
    from: "id === state.self ? role.persisted :",
    to: "id === state.self ? state.log.lastIndex :"
  },
  {
    name: "a leader counts itself before its write completes",
    file: "raft/Leadership.ts",
    from: "id === state.self ? role.persisted :",
    to: "id === state.self ? state.log.lastIndex :"
  },
  {
    name: "an acknowledgment waits only for the write in flight, not for its own",
    file: "node/WriteQueue.ts",
    from: "(this.#next ?? this.#writing)?.messages",
    to: "(this.#writing ?? this.#next)?.messages"
  },
  {
    name: "a duplicate is acknowledged while its first copy is being written",
    file: "node/WriteQueue.ts",
    from: "(this.#next ?? this.#writing)?.messages",
    to: "this.#next?.messages"
  },
  {
    name: "a late response is sent before its sync, in place of a keep-alive",
    file: "node/WriteQueue.ts",
    from: "keepAlive(held!.message)",
    to: "held!.message"
  },
  {
    name: "an acknowledgment is sent after a new term has truncated its entries",
    file: "node/WriteQueue.ts",
    from: "message.term >= hardState.term",
    to: "message.term >= 0",
    test: "test/node/WriteQueue.test.ts"
  },
  {
    name: "a leader counts a sync that it started in an earlier term",
    file: "raft/RaftCore.ts",
    from: "event.term === state.term ? Leadership.persisted(state, event.index) : nothing(state)",
    to: "Leadership.persisted(state, event.index)",
    test: "test/node/WriteQueue.test.ts"
  },
  {
    name: "a sole voter sends entries before its term is on disk",
    file: "raft/Replication.ts",
    from: "state.role.persisted < state.role.opening && (quorumOf(state) === 1",
    to: "state.role.persisted < state.role.opening && (quorumOf(state) === 0"
  },
  {
    name: "a majority is half of the voters",
    file: "raft/RaftState.ts",
    from: "member.voter).length / 2) + 1",
    to: "member.voter).length / 2)"
  },
  {
    name: "logs are compared by length only",
    file: "raft/RaftLog.ts",
    from: "candidateTerm > mine || (candidateTerm === mine && candidateIndex >= log.lastIndex)",
    to: "candidateIndex >= log.lastIndex"
  },
  {
    name: "logs are compared by last term only",
    file: "raft/RaftLog.ts",
    from: "candidateTerm > mine || (candidateTerm === mine && candidateIndex >= log.lastIndex)",
    to: "candidateTerm >= mine"
  },
  {
    name: "matching entries are truncated",
    file: "raft/AppendEntriesHandler.ts",
    from: "message.entries.slice(RaftLog.firstNew(state.log, message.entries))",
    to: "message.entries"
  },
  {
    name: "entries are appended after a conflicting entry",
    file: "raft/AppendEntriesHandler.ts",
    from: "RaftLog.matches(follower.log, message.prevLogIndex, message.prevLogTerm)",
    to: "(message.prevLogIndex <= follower.log.lastIndex)"
  },
  {
    name: "a follower acknowledges its whole log",
    file: "raft/AppendEntriesHandler.ts",
    from: "const matchIndex = logIndex(message.prevLogIndex + message.entries.length)",
    to: "const matchIndex = logIndex(Math.max(state.log.lastIndex, message.prevLogIndex + message.entries.length))"
  },
  {
    name: "a follower commits beyond the verified prefix",
    file: "raft/AppendEntriesHandler.ts",
    from: "logIndex(Math.min(message.leaderCommit, matchIndex))",
    to: "logIndex(Math.min(message.leaderCommit, stored.log.lastIndex))"
  },
  {
    name: "appends of an older term are accepted",
    file: "raft/AppendEntriesHandler.ts",
    from: "if (message.term < state.term) return",
    to: "if (message.term + 1 < state.term) return"
  },
  {
    name: "pre-votes count as votes",
    file: "raft/Election.ts",
    from: "const role = !message.preVote ? campaignOf(state) :",
    to: "if (state.role._tag === \"Candidate\") message = { ...message, preVote: false }\n" +
      "const role = !message.preVote ? campaignOf(state) :"
  },
  {
    name: "a read is confirmed without a heartbeat round",
    file: "raft/ReadIndex.ts",
    from: "role.reads.filter((read) => read.round <= round)",
    to: "role.reads.filter((read) => read.round > 0 || round < 0)"
  },
  {
    name: "a read joins a heartbeat round that is already in flight",
    file: "raft/ReadIndex.ts",
    from: "const round = role.round + 1",
    to: "const round = Math.max(role.round, 1)"
  },
  {
    name: "a read does not wait for the opening entry",
    file: "raft/ReadIndex.ts",
    from: "Math.max(state.commitIndex, role.opening)",
    to: "state.commitIndex"
  },
  {
    name: "a vote from an unrecorded store counts",
    file: "raft/Quorum.ts",
    from: "member.storeId !== null && member.storeId === storeId",
    to: "true || storeId === null"
  },
  {
    name: "a new disk inherits the old disk's acknowledgments",
    file: "raft/PeerConnectionEvents.ts",
    from: "follower.storeId === link.storeId",
    to: "follower.storeId !== null"
  },
  {
    name: "a lost probe is never retried",
    file: "raft/Replication.ts",
    from: "return follower && state.links.has(to) ? [send(",
    to: "return follower && state.links.has(to) && !follower.probing ? [send("
  },
  {
    name: "a pre-vote raises the candidate's term",
    file: "raft/Election.ts",
    from: "[{ ...state, role }, requestVotes(state, \"pre-vote\")]",
    to: "[{ ...state, term: Term.make(state.term + 1), votedFor: null, role }, requestVotes(state, \"pre-vote\")]"
  },
  {
    name: "a learner's acknowledgment counts toward the quorum",
    file: "raft/Quorum.ts",
    from: "member.voter && member.storeId !== null",
    to: "member.storeId !== null"
  },
  {
    name: "a deposed leader keeps its role in a higher term",
    file: "raft/TermRule.ts",
    from: "const next: RaftState = { ...state, term, votedFor: null, role: followerOf(null) }",
    to: "const next: RaftState = { ...state, term, votedFor: null, " +
      "role: state.role._tag === \"Leader\" ? state.role : followerOf(null) }"
  },
  {
    name: "a snapshot is installed over committed entries",
    file: "raft/InstallSnapshotHandler.ts",
    from: "if (snapshot.index <= state.commitIndex) return nothing(state)",
    to: ""
  },
  {
    name: "a conflicting log is kept after a snapshot is installed",
    file: "raft/InstallSnapshotHandler.ts",
    from: "RaftLog.termAt(state.log, snapshot.index) === snapshot.term",
    to: "RaftLog.termAt(state.log, snapshot.index) !== undefined"
  },
  {
    name: "a snapshot is acknowledged before it is durable",
    file: "raft/InstallSnapshotHandler.ts",
    from: "const acknowledge = Action.SendAfterSync({",
    to: "const acknowledge = Action.Send({"
  },
  {
    name: "the membership of an installed snapshot is ignored",
    file: "raft/InstallSnapshotHandler.ts",
    from: "configs: [...past, { index: configIndex, membership }]",
    to: "configs: past.length > 0 ? past : [{ index: configIndex, membership }]"
  },
  {
    name: "the log is compacted past the snapshot",
    file: "raft/Compaction.ts",
    from: "compactableTo(adopted, snapshot.index)",
    to: "compactableTo(adopted, state.commitIndex)"
  },
  {
    name: "compaction drops the snapshot's membership",
    file: "raft/Compaction.ts",
    from: "Math.max(0, first - pastConfigsMax)",
    to: "first + 1"
  },
  {
    name: "an older snapshot replaces a newer one",
    file: "raft/Compaction.ts",
    from: "if (snapshot.index <= (state.snapshot?.index ?? 0)) return nothing(state)",
    to: ""
  },
  {
    name: "a compacted log loses the term of its last compacted entry",
    file: "raft/RaftLog.ts",
    from: "return { buffer, start: { index, term, time }",
    to: "return { buffer, start: { ...log.start, index, time }"
  },
  {
    name: "a compacted log loses the time of its last compacted entry",
    file: "raft/RaftLog.ts",
    from: "return { buffer, start: { index, term, time }",
    to: "return { buffer, start: { ...log.start, index, term }"
  },
  {
    name: "a snapshot is sent one entry too late",
    file: "raft/SnapshotTransfer.ts",
    from: "follower.nextIndex <= log.start.index",
    to: "follower.nextIndex < log.start.index"
  },
  {
    name: "a failed snapshot transfer is never retried",
    file: "raft/Leadership.ts",
    from: "isLeading(state) ? SnapshotTransfer.failed(state, peer, index) : nothing(state)",
    to: "isLeading(state) && index < 0 ? SnapshotTransfer.failed(state, peer, index) : nothing(state)"
  },
  {
    name: "a leader keeps probing when the point of agreement is compacted",
    file: "raft/Leadership.ts",
    from: "agreed === undefined ? state.log.start.index :",
    to: "agreed === undefined ? logIndex(state.log.start.index + 1) :"
  }
]
