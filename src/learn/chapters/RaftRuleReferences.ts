/**
 * The rules that the chapters demonstrate, each with its source and the function that implements it.
 */
export interface Rule {
  readonly text: string
  /** Section of the Raft paper, or of the dissertation. */
  readonly section: string
  readonly link: string
  /** The function that implements the rule, as `path/File.function` relative to `src/`. */
  readonly implementedBy: string
}

const paper = (section: string, page: number) => ({
  section: `paper, §${section}`,
  link: `https://raft.github.io/raft.pdf#page=${page}`
})

const dissertation = (section: string) => ({
  section: `dissertation, §${section}`,
  link: "https://github.com/ongardie/dissertation#readme"
})

export const rules = {
  commit: {
    text: "An entry from the leader’s own term commits once a majority has it, and so do all entries before it.",
    ...paper("5.4.2", 9),
    implementedBy: "raft/Leadership.advanceCommit"
  },
  quorum: {
    text: "Each voter counts once, and only if it still has the disk that the log records for it.",
    ...paper("5.2", 6),
    implementedBy: "raft/Quorum.majorityOf"
  },
  quorumCheck: {
    text: "A leader steps down if a majority has not responded for an election timeout.",
    ...dissertation("6.2"),
    implementedBy: "raft/Leadership.checkQuorum"
  },
  timeout: {
    text: "A node starts an election if no leader has contacted it within a randomized timeout.",
    ...paper("5.2", 6),
    implementedBy: "raft/Election.timedOut"
  },
  oneVote: {
    text: "A node votes at most once per term, for the first candidate that asks.",
    ...paper("5.2", 6),
    implementedBy: "raft/Election.answerVote"
  },
  preVote: {
    text: "Before starting a new term, a node holds a pre-vote to check that it could win.",
    ...dissertation("9.6"),
    implementedBy: "raft/Election.preCampaign"
  },
  upToDate: {
    text: "A node does not vote for a candidate whose log is less up to date than its own.",
    ...paper("5.4.1", 8),
    implementedBy: "raft/RaftLog.isUpToDate"
  },
  newerTerm: {
    text: "A node that sees a higher term becomes a follower, even if it was the leader.",
    ...paper("5.1", 5),
    implementedBy: "raft/TermRule.adoptTerm"
  },
  matching: {
    text: "A follower accepts entries only if its log matches the leader’s at the preceding entry.",
    ...paper("5.3", 7),
    implementedBy: "raft/AppendEntriesHandler.accept"
  },
  conflict: {
    text: "Where the logs conflict, the follower replaces its entries with the leader’s.",
    ...paper("5.3", 7),
    implementedBy: "raft/AppendEntriesHandler.store"
  },
  durable: {
    text: "A follower acknowledges an entry only after writing it to disk.",
    ...paper("5.3", 6),
    implementedBy: "raft/AppendEntriesHandler.accept"
  },
  token: {
    text: "Each grant has a higher token than all earlier grants.",
    section: "Holdfast, fencing",
    link: "https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html",
    implementedBy: "lock/LockState.grantWaiters"
  },
  expiry: {
    text: "Sessions expire by log time, which is the same on every node.",
    ...paper("8", 13),
    implementedBy: "lock/ApplyEntry.expireDue"
  },
  compaction: {
    text: "Entries covered by a snapshot can be deleted. The index and term of the last one are kept.",
    ...paper("7", 11),
    implementedBy: "raft/Compaction.adopt"
  },
  install: {
    text: "A follower that needs a deleted entry receives the snapshot instead.",
    ...paper("7", 12),
    implementedBy: "raft/SnapshotTransfer.begin"
  },
  oneByOne: {
    text: "Membership changes one node at a time, so the old and new majorities always overlap.",
    ...dissertation("4.1"),
    implementedBy: "raft/MembershipChangeRule.isOpen"
  },
  learner: {
    text: "A new node is a non-voting learner until it has caught up.",
    ...dissertation("4.2.1"),
    implementedBy: "raft/Promotion.due"
  },
  leaving: {
    text: "A removed leader stays in office until its removal commits, and then transfers leadership.",
    ...dissertation("4.2.2"),
    implementedBy: "raft/Resignation.resign"
  }
} as const satisfies Readonly<Record<string, Rule>>
