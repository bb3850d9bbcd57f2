/**
 * Bugs in the scrubbing and the repair of corrupt data.
 */
import { type Mutant, withOnly } from "../Mutant.ts"

const simulated = withOnly("corrupt", "corrupt-all")
const test = "test/storage/log/LogStoreSqlite.repair.slow.test.ts"

export const corruptionMutants: ReadonlyArray<Mutant> = [
  {
    name: "a rewritten log lacks its last entry",
    file: "node/LogWriter.ts",
    from: "RaftLog.slice(log, log.start.index, log.lastIndex)",
    to: "RaftLog.slice(log, log.start.index, log.lastIndex).slice(0, -1)",
    ...simulated
  },
  {
    name: "a rewritten log lacks the high-water marks",
    file: "node/peers/StaleStoreDetector.ts",
    from: "return new Map(this.#marks)",
    to: "return new Map()",
    test: "test/scenarios/cluster/Scrubbing.test.ts"
  },
  {
    name: "a corrupt log is reported but not rewritten",
    file: "node/LogWriter.ts",
    from: "      this.#onRewritten = resume\n",
    to: "      resume(Effect.void)\n",
    ...simulated
  },
  {
    name: "snapshots are not scrubbed",
    file: "storage/snapshots/DiskSnapshotStore.ts",
    from: "if (latest === null) return intact",
    to: "if (latest !== undefined) return intact",
    ...simulated
  },
  {
    name: "a rewritten log meets the old write-ahead log",
    file: "storage/log/NewLogFile.ts",
    from: "  rmSync(walPathIn(dataDir), { force: true })\n",
    to: "",
    test
  },
  {
    name: "a rewritten log forgets its boot count",
    file: "storage/log/SqliteDisk.ts",
    from: "hardState: change.tail.hardState }, opened.boots, sequence)",
    to: "hardState: change.tail.hardState }, null, sequence)",
    test
  },
  {
    name: "a scrub releases SQLite's lock",
    file: "storage/log/LogScrubber.ts",
    from: "      return { corruption, bypassedCache",
    to: "      yield* this.close()\n      return { corruption, bypassedCache",
    test
  }
]
