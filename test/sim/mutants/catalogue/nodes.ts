/**
 * Bugs in the node runtime, its stores and the client library, which only the node harness runs.
 */
import type { Mutant } from "../Mutant.ts"

const planted: ReadonlyArray<Omit<Mutant, "drive">> = [
  {
    name: "messages that require durability are sent before the write",
    file: "node/WriteQueue.ts",
    from: "    return messages !== undefined\n",
    to: "    return false\n"
  },
  {
    name: "a vote can be sent before its write completes",
    file: "node/WriteQueue.ts",
    from: "else if (this.#hold(action))",
    to: "else if (action.message._tag !== \"Vote\" && this.#hold(action))"
  },
  {
    name: "a failed write counts as successful",
    file: "node/LogWriter.ts",
    from: "!== \"full\") return this.#deps.lostFiles.failUnlessLost(error)",
    to: "!== \"full\") return Effect.void"
  },
  {
    name: "a write to a full disk counts as successful",
    file: "node/LogWriter.ts",
    from: "return this.#retryWhenFull(batch, error).pipe(",
    to: "return Effect.void.pipe("
  },
  {
    name: "only the last entries of a batch are written",
    file: "node/WriteQueue.ts",
    from: "while (batch.entries.length > 0 && batch.entries.at(-1)!.index >= from) batch.entries.pop()",
    to: "batch.entries.length = 0"
  },
  {
    name: "a read is served before its index is applied",
    file: "node/requests/Reads.ts",
    from: "this.#confirmed.filter(({ index }) => index <= applier.index)",
    to: "this.#confirmed.splice(0)"
  },
  {
    name: "any node serves a linearizable read from its local state",
    file: "node/RaftNode.ts",
    from: "submitter.run(newRequestId(), { query }, 0, sender)",
    to: "Effect.sync(() => lockStore.answer(query, applier.time))"
  },
  {
    name: "an installed snapshot leaves the old state in place",
    file: "node/snapshots/SnapshotFetcher.ts",
    from: "    this.#accepted?.loaded.install()\n",
    to: ""
  },
  {
    name: "entries that an installed snapshot covers are applied again",
    file: "node/Applier.ts",
    from: "  this.#index = snapshot.index\n",
    to: ""
  },
  {
    name: "the term of an installed snapshot is not recorded, so event IDs diverge",
    file: "node/Applier.ts",
    from: "  this.#term = snapshot.term\n",
    to: ""
  },
  {
    name: "a grant restored from a snapshot loses its grant time",
    file: "lock/snapshot/RecordReader.ts",
    from: "    claim.grantedWall = grantedWall\n",
    to: ""
  },
  {
    name: "a snapshot is used before its data is synced",
    file: "storage/snapshots/DiskSnapshotStore.ts",
    from: "  yield* file.sync\n",
    to: ""
  },
  {
    name: "a snapshot is used before its directory is synced",
    file: "storage/snapshots/SnapshotCatalog.ts",
    from: "    yield* disk.sync\n",
    to: ""
  },
  {
    name: "the oldest snapshot is loaded at startup",
    file: "storage/snapshots/SnapshotCatalog.ts",
    from: "found.toSorted((a, b) => b.index - a.index)[0]",
    to: "found.toSorted((a, b) => a.index - b.index)[0]"
  },
  {
    name: "an older snapshot replaces a newer one in the catalog",
    file: "storage/snapshots/SnapshotCatalog.ts",
    from: "latest !== null && latest.stored.snapshot.index > stored.snapshot.index",
    to: "latest !== null && latest.stored.snapshot.index < 0"
  },
  {
    name: "the replicated clock does not advance without requests",
    file: "node/Proposer.ts",
    from: "if (!isLeading(state)) return null",
    to: "if (isLeading(state) || state.term >= 0) return null"
  },
  {
    name: "a new leader continues the clock of its previous leadership",
    file: "node/Turn.ts",
    from: "  if (isLeading(after)) replica.proposer.startClock(after)\n",
    to: ""
  },
  {
    name: "a deferred waiter is overtaken by a later acquire",
    file: "node/WaiterBatcher.ts",
    from: "[...new Set([...pending, ...requests])]",
    to: "[...new Set([...requests, ...pending])]",
    test: "test/scenarios/cluster/WaiterBatcher.test.ts"
  },
  {
    name: "a client measures its lease from the response",
    file: "client/engine/ClientSession.ts",
    from: "this.#renewedAt = Math.max(this.#renewedAt, sentAt)",
    to: "this.#renewedAt = this.calls.now"
  },
  {
    name: "a client relies on its lease beyond the TTL",
    file: "client/engine/ClientSession.ts",
    from: "this.#renewedAt + this.ttlMillis * lostFraction",
    to: "this.#renewedAt + this.ttlMillis * 1.2"
  },
  {
    name: "a client keeps a lock after losing its session",
    file: "client/engine/ClientSession.ts",
    from: "    for (const handle of this.#held.keys()) handle.lose(reason)\n",
    to: ""
  }
]

export const nodeMutants: ReadonlyArray<Mutant> = planted.map((mutant) => ({ ...mutant, drive: "node" }))
