/**
 * Bugs in the shell of a node, in its stores, and in the client library: what the drive of whole nodes is for.
 */
import type { Mutant } from "../Mutant.ts"

const planted: ReadonlyArray<Omit<Mutant, "drive">> = [
  {
    name: "what promises durability leaves before the write",
    file: "node/Turn.ts",
    from: "    const syncsLater = yield { _tag: \"Write\",",
    to: "    const messages = actions.filter((action) => action._tag === \"SendAfterSync\")\n" +
      "    yield { _tag: \"Written\", state, messages, arming: undefined }\n" +
      "    const syncsLater = yield { _tag: \"Write\","
  },
  {
    name: "a vote may leave before its write has ended",
    file: "node/Turn.ts",
    from: "  isLeading(state) && state.role.persisted >= state.role.opening && actions.every(({ _tag }) => " +
      "appendOnly.has(_tag))",
    to: "  actions.length > 0"
  },
  {
    name: "a write that failed counts as done",
    file: "node/LogWriter.ts",
    from: "this.#retryWhenFull(write, error) : Effect.fail(error)",
    to: "this.#retryWhenFull(write, error) : Effect.void"
  },
  {
    name: "a full disk counts as written",
    file: "node/LogWriter.ts",
    from: "error.reason === \"full\" ? this.#retryWhenFull(write, error)",
    to: "error.reason === \"full\" ? Effect.void"
  },
  {
    name: "only the last entries of a batch are written",
    file: "node/Turn.ts",
    from: "    while (entries.length > 0 && entries.at(-1)!.index >= from) entries.pop()",
    to: "    entries.length = 0"
  },
  {
    name: "a read is answered before what it waits for is applied",
    file: "node/requests/Reads.ts",
    from: "this.#confirmed.filter(({ index }) => index <= applier.index)",
    to: "this.#confirmed.splice(0)"
  },
  {
    name: "a read is answered by whoever is asked",
    file: "node/RaftNode.ts",
    from: "read<LockAnswer>(query)",
    to: "queryStale(query)"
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
    name: "the term of an installed snapshot is not noted, so that later events have other ids",
    file: "node/Applier.ts",
    from: "  this.#term = snapshot.term\n",
    to: ""
  },
  {
    name: "a grant that came by a snapshot has forgotten when it was granted",
    file: "lock/snapshot/RecordReader.ts",
    from: "    claim.grantedWall = grantedWall\n",
    to: ""
  },
  {
    name: "a snapshot counts before its bytes are synced",
    file: "node/snapshotstore/DiskSnapshotStore.ts",
    from: "  yield* file.sync\n",
    to: ""
  },
  {
    name: "a snapshot counts before its name is synced",
    file: "node/snapshotstore/SnapshotCatalog.ts",
    from: "    yield* disk.sync\n",
    to: ""
  },
  {
    name: "the oldest snapshot is believed after a start",
    file: "node/snapshotstore/SnapshotCatalog.ts",
    from: "found.toSorted((a, b) => b.index - a.index)[0]",
    to: "found.toSorted((a, b) => a.index - b.index)[0]"
  },
  {
    name: "an older snapshot takes the place of a newer one on the shelf",
    file: "node/snapshotstore/SnapshotCatalog.ts",
    from: "latest !== null && latest.stored.snapshot.index > stored.snapshot.index",
    to: "latest !== null && latest.stored.snapshot.index < 0"
  },
  {
    name: "nothing moves the replicated clock when nobody asks",
    file: "node/Proposer.ts",
    from: "if (!isLeading(state)) return null",
    to: "if (isLeading(state) || state.term >= 0) return null"
  },
  {
    name: "a new leader goes on with the clock of its last leadership",
    file: "node/Turn.ts",
    from: "  if (isLeading(after)) replica.proposer.startClock(after)\n",
    to: ""
  },
  {
    name: "a lease counts from when the answer came",
    file: "client/engine/ClientSession.ts",
    from: "this.#renewedAt = Math.max(this.#renewedAt, call.sentAt)",
    to: "this.#renewedAt = this.dispatcher.now"
  },
  {
    name: "a client believes in its lease to the very end of its TTL and beyond",
    file: "client/engine/ClientSession.ts",
    from: "this.#renewedAt + this.ttlMillis * lostFraction",
    to: "this.#renewedAt + this.ttlMillis * 1.2"
  },
  {
    name: "a lock is held on when its session is lost",
    file: "client/engine/ClientSession.ts",
    from: "    for (const handle of this.#held.keys()) handle.lose(reason)\n",
    to: ""
  }
]

export const nodeMutants: ReadonlyArray<Mutant> = planted.map((mutant) => ({ ...mutant, drive: "node" }))
