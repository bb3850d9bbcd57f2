/**
 * Writes to an open SQLite log, with one transaction per write. Checkpoints are kept small enough not to add latency.
 *
 * A failed write leaves nothing behind. A successful write survives even if the next checkpoint fails. Compacted
 * entries are deleted a few rows per transaction, to keep transactions short. The remaining compacted rows are never
 * read, because they precede the start of the log.
 */
import type { DatabaseSync, StatementSync } from "node:sqlite"
import { crc32 } from "node:zlib"
import type { StoreId } from "../../../raft/Membership.ts"
import { unlessFull, withSpaceCheck } from "../DiskSpace.ts"
import type { EntryRow } from "../Row.ts"
import { flushDriveCache } from "../SqliteConnection.ts"
import type { Metadata, Write } from "./Protocol.ts"

/**
 * The number of bytes written between checkpoints. At this size, a checkpoint takes about as long as two commits.
 *
 * The write-ahead log itself can be larger, because small writes do not fill their pages. It grows to about 4 times
 * this size, or 30 times while compacted entries are being deleted.
 */
const checkpointBytes = 1_048_576

/**
 * The estimated checkpoint cost of a write, in addition to its payload. Each write appends at least one page to the
 * write-ahead log. However, successive writes change the same pages, and a checkpoint copies each page only once.
 */
const overheadBytes = 1024

/** Each write deletes up to `sweptMin` compacted rows, plus `sweptPerEntry` rows for each appended entry. */
const [sweptMin, sweptPerEntry] = [64, 2]

const settings = [
  // SQLite syncs only around checkpoints. `RequestHandler.ts` syncs each commit.
  "PRAGMA synchronous = NORMAL",
  flushDriveCache,
  // Automatic checkpoints do not report failures.
  "PRAGMA wal_autocheckpoint = 0",
  // The journal of a large statement would otherwise be a file outside the data directory.
  "PRAGMA temp_store = MEMORY"
].join("; ")

const sql = {
  begin: "BEGIN",
  commit: "COMMIT",
  checkpoint: "PRAGMA wal_checkpoint(PASSIVE)",
  row: "SELECT * FROM entry WHERE log_index = ?",
  insert: "INSERT INTO entry VALUES (?, ?, ?, ?, ?, ?, ?)",
  cut: "DELETE FROM entry WHERE log_index > ?",
  // One combined bound. With two, SQLite would seek by one and test the other on up to a million rows.
  sweep: "DELETE FROM entry WHERE log_index <= " +
    "min((SELECT log_index FROM start), (SELECT min(log_index) FROM entry) + ? - 1)",
  hardState: "UPDATE hard_state SET term = ?, voted_for = ?, sequence = ?, checksum = ?",
  boot: "UPDATE boot SET boots = ?, sequence = ?, checksum = ?",
  start: "UPDATE start SET log_index = ?, term = ?, time = ?, sequence = ?, checksum = ?",
  peer: "INSERT OR REPLACE INTO peer VALUES (?, ?, ?, ?, ?)",
  evictPeers: "DELETE FROM peer WHERE store_id NOT IN (SELECT store_id FROM peer ORDER BY sequence DESC LIMIT ?)"
}

type Statements = Readonly<Record<keyof typeof sql, StatementSync>>

export class SqliteWriter {
  readonly #database: DatabaseSync
  readonly #dataDir: string
  readonly #statements: Statements
  #bytesSinceCheckpoint: number
  #mayHaveCompactedRows = true

  constructor(database: DatabaseSync, dataDir: string, storeId: StoreId) {
    database.exec(settings)
    this.#database = database
    this.#dataDir = dataDir
    const prepared = Object.entries(sql).map(([name, text]) => [name, database.prepare(text)])
    this.#statements = Object.fromEntries(prepared)
    // All nodes write the same entries, and would reach the limit together. No quorum could make progress while they
    // all checkpoint, so each store starts counting from a different offset.
    this.#bytesSinceCheckpoint = checkpointBytes * crc32(storeId) / 2 ** 32
  }

  /**
   * Commits a write. A checkpoint runs before the write, so that a failed sync is reported as a failure of that write.
   * If the disk is too full for the checkpoint, the write itself may still fit.
   */
  write(write: Write): void {
    if (this.#bytesSinceCheckpoint >= checkpointBytes) {
      this.#bytesSinceCheckpoint = 0
      unlessFull(this.#dataDir, () => this.#statements.checkpoint.get())
    }
    withSpaceCheck(this.#dataDir, () => this.#commit(write))
    this.#bytesSinceCheckpoint += write.rows.reduce((sum, row) => sum + row[4].length, overheadBytes)
  }

  rowAt(index: number): EntryRow | undefined {
    const row = this.#statements.row.get(index)
    return row && Object.values(row) as ReadonlyArray<unknown> as EntryRow
  }

  /** The number of committed frames in the write-ahead log. Before version 3.51, SQLite also checkpoints them. */
  walFrames(): number {
    return this.#database.prepare("PRAGMA wal_checkpoint(NOOP)").get()!["log"] as number
  }

  /** Checkpoints the whole write-ahead log and empties its file. */
  truncateWal(): void {
    this.#database.exec("PRAGMA wal_checkpoint(TRUNCATE)")
  }

  #commit({ metadata, rows }: Write): void {
    const { begin, commit, insert, sweep } = this.#statements
    const isSweepDue = this.#mayHaveCompactedRows || (metadata !== null && metadata.start !== null)
    // A single insert needs no explicit transaction, which saves a third of the time.
    if (rows.length === 1 && metadata === null && !isSweepDue) return void insert.run(...rows[0]!)
    begin.run()
    try {
      if (metadata !== null) this.#update(metadata)
      for (const row of rows) insert.run(...row)
      const hasSwept = isSweepDue && sweep.run(sweptMin + sweptPerEntry * rows.length).changes > 0
      commit.run()
      this.#mayHaveCompactedRows = hasSwept
    } catch (thrown) {
      // After some failures SQLite has already rolled back.
      if (this.#database.isTransaction) this.#database.exec("ROLLBACK")
      throw thrown
    }
  }

  #update({ boot, cutAfter, hardState, peers, peersMax, start }: Metadata): void {
    const statements = this.#statements
    if (boot) statements.boot.run(...boot)
    if (hardState) statements.hardState.run(...hardState)
    if (cutAfter !== null) statements.cut.run(cutAfter)
    if (start) statements.start.run(...start)
    for (const peer of peers) statements.peer.run(...peer)
    if (peers.length > 0) statements.evictPeers.run(peersMax)
  }
}
