/**
 * Bugs in the contents of a lock table snapshot, and in taking one while the table changes.
 */
import type { Mutant } from "../Mutant.ts"

export const snapshotMutants: ReadonlyArray<Mutant> = [
  {
    name: "a snapshot resets the tokens",
    file: "lock/snapshot/SnapshotDecoder.ts",
    from: "Object.assign(this.#state, { created, grantsAfter, lastToken, time })",
    to: "Object.assign(this.#state, { created, grantsAfter, lastToken: 0 * lastToken, time })"
  },
  {
    name: "a snapshot resets the replicated clock",
    file: "lock/snapshot/SnapshotDecoder.ts",
    from: "Object.assign(this.#state, { created, grantsAfter, lastToken, time })",
    to: "Object.assign(this.#state, { created, grantsAfter, lastToken, time: 0 * time })"
  },
  {
    name: "a snapshot restarts every lease",
    file: "lock/snapshot/RecordReader.ts",
    from: "this.#state.deadlines.schedule(session, this.#time(left))",
    to: "this.#state.deadlines.schedule(session, Math.max(this.#time(left), this.#state.time + ttlMs))"
  },
  {
    name: "a snapshot loses the request outcomes of sessions",
    file: "lock/snapshot/RecordReader.ts",
    from: "this.#state.note(session, from.count(), readOutcome(from))",
    to: "[from.count(), readOutcome(from)]"
  },
  {
    name: "a snapshot loses which requests were acknowledged",
    file: "lock/snapshot/RecordReader.ts",
    from: "session.recall({ seqDone: from.count() - 1 })",
    to: "from.count()"
  },
  {
    name: "a snapshot loses the deadlines of holds",
    file: "lock/snapshot/RecordReader.ts",
    from: "    if (deadline !== Infinity) this.#state.deadlines.schedule(claim, deadline)",
    to: "    if (deadline !== Infinity && phase !== \"held\") this.#state.deadlines.schedule(claim, deadline)"
  },
  {
    name: "a record changed during a snapshot is written in its new state",
    file: "lock/snapshot/SnapshotEncoder.ts",
    from: "if (!this.#copies.has(record.order)) this.#copies.add(",
    to: "if (record.order < 0) this.#copies.add("
  },
  {
    name: "a record changed twice during a snapshot is written in its intermediate state",
    file: "lock/snapshot/SnapshotEncoder.ts",
    from:
      "if (!this.#copies.has(record.order)) this.#copies.add({ order: record.order, bytes: this.#bytesOf(record) })",
    to: "if (this.#copies.has(record.order)) this.#copies.remove(record.order)\n" +
      "    this.#copies.add({ order: record.order, bytes: this.#bytesOf(record) })"
  },
  {
    name: "a record created during a snapshot is included",
    file: "lock/snapshot/SnapshotEncoder.ts",
    from: "this.#next !== undefined && this.#next.order <= this.#moment.created ? this.#next : undefined",
    to: "this.#next"
  },
  {
    name: "a snapshot has the term of the previous entry",
    file: "raft/Compaction.ts",
    from: "const { term, time } = RaftLog.positionAt(state.log, index)!",
    to: "const { term } = RaftLog.positionAt(state.log, logIndex(Math.max(state.log.start.index, index - 1)))!\n" +
      "  const { time } = RaftLog.positionAt(state.log, index)!"
  },
  {
    name: "a snapshot has an uncommitted membership",
    file: "raft/Compaction.ts",
    from: "const { index: configIndex, membership } = configAt(state, index)!",
    to: "const { index: configIndex, membership } = state.configs.at(-1)!"
  },
  {
    name: "an account's assignment bypasses copy-on-write",
    file: "lock/AccountRules.ts",
    from: "state.changing(session).use",
    to: "session.use",
    test: "test/lock/snapshot/Histories.test.ts"
  },
  {
    name: "a queue key bypasses copy-on-write",
    file: "lock/keys/Revisions.ts",
    from: "this.#state.changing(claim).key",
    to: "claim.key",
    test: "test/lock/snapshot/Histories.test.ts"
  },
  {
    name: "a transaction's new TTL bypasses copy-on-write",
    file: "lock/MultiLockTransactions.ts",
    from: "state.changing(session).ttlMs",
    to: "session.ttlMs",
    test: "test/lock/snapshot/Histories.test.ts"
  },
  {
    name: "a session's new hash bypasses copy-on-write",
    file: "lock/LockState.ts",
    from: "this.changing(session).hash",
    to: "session.hash",
    test: "test/lock/snapshot/Histories.test.ts"
  }
]
