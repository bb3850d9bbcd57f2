/**
 * The rules that the chapters demonstrate, each with its source and the function that implements it.
 */
export interface Rule {
  readonly says: string
  /** Section of the Raft paper, or of the dissertation. */
  readonly section: string
  readonly link: string
  /** As `File.function`, in `src/`. */
  readonly keptBy: string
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
    says: "An entry from the leader’s own term commits once a majority has it, and so do all entries before it.",
    ...paper("5.4.2", 9),
    keptBy: "raft/Leadership.advanceCommit"
  },
  majority: {
    says: "Each voter counts once, and only if it still has the disk that the log records for it.",
    ...paper("5.2", 6),
    keptBy: "raft/Quorum.majorityOf"
  },
  quorumCheck: {
    says: "A leader steps down if a majority has not responded for an election timeout.",
    ...dissertation("6.2"),
    keptBy: "raft/Leadership.checkQuorum"
  },
  timeout: {
    says: "A node starts an election if no leader has contacted it within a randomized timeout.",
    ...paper("5.2", 6),
    keptBy: "raft/Election.timedOut"
  },
  oneVote: {
    says: "A node votes at most once per term, for the first candidate that asks.",
    ...paper("5.2", 6),
    keptBy: "raft/Election.answerVote"
  },
  preVote: {
    says: "Before starting a new term, a node holds a pre-vote to check that it could win.",
    ...dissertation("9.6"),
    keptBy: "raft/Election.preCampaign"
  },
  upToDate: {
    says: "A node does not vote for a candidate whose log is less up to date than its own.",
    ...paper("5.4.1", 8),
    keptBy: "raft/RaftLog.isUpToDate"
  },
  newerTerm: {
    says: "A node that sees a higher term becomes a follower, even if it was the leader.",
    ...paper("5.1", 5),
    keptBy: "raft/TermRule.adoptTerm"
  },
  matching: {
    says: "A follower accepts entries only if its log matches the leader’s at the preceding entry.",
    ...paper("5.3", 7),
    keptBy: "raft/Receiver.accept"
  },
  conflict: {
    says: "Where the logs conflict, the follower replaces its entries with the leader’s.",
    ...paper("5.3", 7),
    keptBy: "raft/Receiver.store"
  },
  durable: {
    says: "A follower acknowledges an entry only after writing it to disk.",
    ...paper("5.3", 6),
    keptBy: "raft/Receiver.accept"
  },
  token: {
    says: "Each grant has a higher token than all earlier grants.",
    section: "Holdfast, fencing",
    link: "https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html",
    keptBy: "lock/LockState.grantWaiters"
  },
  expiry: {
    says: "Sessions expire by log time, which is the same on every node.",
    ...paper("8", 13),
    keptBy: "lock/EntryRules.endWhatIsDue"
  },
  compaction: {
    says: "Entries covered by a snapshot can be deleted. The index and term of the last one are kept.",
    ...paper("7", 11),
    keptBy: "raft/Compaction.adopt"
  },
  install: {
    says: "A follower that needs a deleted entry receives the snapshot instead.",
    ...paper("7", 12),
    keptBy: "raft/SnapshotTransfer.begin"
  },
  oneByOne: {
    says: "Membership changes one node at a time, so the old and new majorities always overlap.",
    ...dissertation("4.1"),
    keptBy: "raft/ChangeRule.isOpen"
  },
  learner: {
    says: "A new node is a non-voting learner until it has caught up.",
    ...dissertation("4.2.1"),
    keptBy: "raft/Promotion.due"
  },
  leaving: {
    says: "A removed leader stays in office until its removal commits, and then transfers leadership.",
    ...dissertation("4.2.2"),
    keptBy: "raft/Leadership.resign"
  }
} as const satisfies Readonly<Record<string, Rule>>
