/**
 * Writes to an open SQLite log, with one transaction and one sync per write. Checkpoints are kept small enough not to
 * add latency.
 *
 * A failed write leaves nothing behind. A successful write survives even if the next checkpoint fails. Compacted
 * entries are deleted a few rows per transaction, to keep transactions short. The remaining compacted rows are never
 * read, because they precede the start of the log.
 */
import { Effect } from "effect"
import type { DatabaseSync } from "node:sqlite"
import { crc32 } from "node:zlib"
import type { HardState } from "../../raft/Action.ts"
import { type Entry, entryBytes, type Position } from "../../raft/Entry.ts"
import type { StoreId } from "../../raft/Membership.ts"
import { type LogStoreError, peerMarksMax } from "../LogStore.ts"
import type { PeerMark } from "../StoreHighWaterMark.ts"
import type { Watermark } from "./DurableWriteWatermark.ts"
import { attempt, attemptWithRetry } from "./LogErrors.ts"
import {
  checksumOfBoots,
  checksumOfHardState,
  checksumOfPeer,
  checksumOfStart,
  encodeEntry,
  type EntryRow
} from "./Row.ts"
import type { WalSync } from "./WalSync.ts"
import type { Change, Disk, Tail } from "./WritePath.ts"

/**
 * The number of bytes written between checkpoints. At this size, a checkpoint takes about as long as two commits.
 *
 * The write-ahead log itself can be larger, because small writes do not fill their pages. It grows to about 4 times
 * this size, or 30 times while compacted entries are being deleted.
 */
const checkpointBytes = 1_048_576

/**
 * The smallest write that is synced in the background. A smaller write indicates low load, where handing the sync to
 * another thread would add more latency than it saves.
 */
const backgroundSyncBytesMin = 1_024

const bytesOf = (entries: ReadonlyArray<Entry>): number => entries.reduce((sum, entry) => sum + entryBytes(entry), 0)

interface Options {
  readonly database: DatabaseSync
  readonly dataDir: string
  readonly storeId: StoreId
  /** How many times the store has been opened, including this time. */
  readonly boots: number
  readonly tail: Tail
  /** The sequence number of the last write. */
  readonly sequence: number
  readonly wal: WalSync
  readonly watermark: Watermark
}

export const makeSqliteDisk = (options: Options): Disk => {
  const { boots, database, dataDir, storeId, wal, watermark } = options
  const transact = makeTransact(database, boots)
  const select = database.prepare("SELECT log_index AS \"index\", term, time FROM entry WHERE log_index = ?")
  const checkpoint = makeCheckpoint(database, dataDir, storeId)
  let { sequence, tail } = options

  const commit = (change: Change) => {
    const rows = change.entries.map((entry) => encodeEntry(entry, sequence + 1))
    const bytes = transact(change, rows, sequence + 1)
    sequence += 1
    tail = change.tail
    return bytes
  }
  // A sync covers at least the writes that were stored before it began.
  const recorded = (sync: Effect.Effect<void, LogStoreError>) =>
    Effect.suspend(() => {
      const through = sequence
      return Effect.map(sync, () => watermark.record(through))
    })
  const syncInBackground = recorded(wal.syncInBackground)
  return {
    tail: () => tail,
    positionAt: (index) => attempt(dataDir, () => select.get(index) as unknown as Position),
    store: (change) => checkpoint.before(attemptWithRetry(dataDir, () => checkpoint.count(commit(change)))),
    sync: recorded(wal.sync),
    syncInBackground: ({ entries }) => bytesOf(entries) < backgroundSyncBytesMin ? null : syncInBackground
  }
}

/**
 * Checkpoints the write-ahead log when it reaches its size limit. The checkpoint runs before a write, so that a failed
 * sync is reported as a failure of that write. If the disk is too full for the checkpoint, the write itself may still
 * fit.
 *
 * All nodes write the same entries, and would reach the limit together. No quorum could make progress while they all
 * checkpoint, so each store starts counting from a different offset.
 */
const makeCheckpoint = (database: DatabaseSync, dataDir: string, storeId: StoreId) => {
  const statement = database.prepare("PRAGMA wal_checkpoint(PASSIVE)")
  let bytes = checkpointBytes * crc32(storeId) / 2 ** 32
  const run = Effect.catchIf(
    attemptWithRetry(dataDir, () => statement.get()),
    ({ reason }) => reason === "full",
    () => Effect.void
  )
  return {
    before: (write: Effect.Effect<void, LogStoreError>) =>
      Effect.suspend(() => {
        if (bytes < checkpointBytes) return write
        bytes = 0
        return Effect.andThen(run, write)
      }),
    count: (written: number) => {
      bytes += written
    }
  }
}

/**
 * The estimated checkpoint cost of a write, in addition to its payload. Each write appends at least one page to the
 * write-ahead log. However, successive writes change the same pages, and a checkpoint copies each page only once.
 */
const overheadBytes = 1024

/** Each write deletes up to `sweptMin` compacted rows, plus `sweptPerEntry` rows for each appended entry. */
const [sweptMin, sweptPerEntry] = [64, 2]

/**
 * Returns a function that applies a change atomically, and estimates how many bytes the change adds to the next
 * checkpoint. The first change also records the new boot count. That is early enough, because a node acknowledges
 * nothing before its first write.
 */
const makeTransact = (database: DatabaseSync, boots: number) => {
  const [begin, commit] = [database.prepare("BEGIN"), database.prepare("COMMIT")]
  const cut = database.prepare("DELETE FROM entry WHERE log_index > ?")
  const insert = database.prepare("INSERT INTO entry VALUES (?, ?, ?, ?, ?, ?, ?)")
  const metadata = makeMetadataWriter(database)
  const sweep = makeSweep(database)
  let isBootRecorded = false

  /** Whether the change is a single insert. That needs no explicit transaction, which saves a third of the time. */
  const isOneEntry = ({ cutAfter, hardState, peers, start }: Change, rows: ReadonlyArray<EntryRow>) =>
    rows.length === 1 && isBootRecorded && !sweep.isDue(start) && !hardState && cutAfter === null && peers.size === 0

  const run = ({ cutAfter, hardState, peers, start }: Change, rows: ReadonlyArray<EntryRow>, sequence: number) => {
    if (!isBootRecorded) metadata.boots(boots, sequence)
    if (hardState) metadata.hardState(hardState, sequence)
    if (cutAfter !== null) cut.run(cutAfter)
    for (const row of rows) insert.run(...row)
    if (start) metadata.start(start, sequence)
    if (peers.size > 0) metadata.peers(peers, sequence)
    if (sweep.isDue(start)) sweep.run(rows.length)
  }

  const runTogether = (change: Change, rows: ReadonlyArray<EntryRow>, sequence: number) => {
    begin.run()
    try {
      run(change, rows, sequence)
      commit.run()
    } catch (thrown) {
      // After some failures SQLite has already rolled back.
      if (database.isTransaction) database.exec("ROLLBACK")
      throw thrown
    }
    isBootRecorded = true
  }

  return (change: Change, rows: ReadonlyArray<EntryRow>, sequence: number): number => {
    if (isOneEntry(change, rows)) insert.run(...rows[0]!)
    else runTogether(change, rows, sequence)
    return overheadBytes + rows.reduce((sum, [, , , , payload]) => sum + payload.length, 0)
  }
}

/** Writes the tables other than `entry`. */
const makeMetadataWriter = (database: DatabaseSync) => {
  const hardState = database.prepare("UPDATE hard_state SET term = ?, voted_for = ?, sequence = ?, checksum = ?")
  const boot = database.prepare("UPDATE boot SET boots = ?, sequence = ?, checksum = ?")
  const start = database.prepare("UPDATE start SET log_index = ?, term = ?, time = ?, sequence = ?, checksum = ?")
  const peer = database.prepare("INSERT OR REPLACE INTO peer VALUES (?, ?, ?, ?, ?)")
  const evict = database.prepare(
    `DELETE FROM peer WHERE store_id NOT IN (SELECT store_id FROM peer ORDER BY sequence DESC LIMIT ${peerMarksMax})`
  )
  return {
    hardState: (to: HardState, sequence: number) =>
      hardState.run(to.term, to.votedFor, sequence, checksumOfHardState(to, sequence)),
    boots: (boots: number, sequence: number) => boot.run(boots, sequence, checksumOfBoots(boots, sequence)),
    start: (to: Position, sequence: number) =>
      start.run(to.index, to.term, to.time, sequence, checksumOfStart(to, sequence)),
    peers: (marks: ReadonlyMap<StoreId, PeerMark>, sequence: number) => {
      for (const [storeId, mark] of marks) {
        const { boots, matchIndex } = mark
        peer.run(storeId, boots, matchIndex, sequence, checksumOfPeer(storeId, mark, sequence))
      }
      evict.run()
    }
  }
}

/** Deletes compacted rows in small batches, oldest first. Once all are deleted, waits for the next compaction. */
const makeSweep = (database: DatabaseSync) => {
  // One combined bound. With two, SQLite would seek by one and test the other on up to a million rows.
  const oldest = database.prepare(
    "DELETE FROM entry WHERE log_index <= " +
      "min((SELECT log_index FROM start), (SELECT min(log_index) FROM entry) + ? - 1)"
  )
  let isClean = false
  return {
    /** Whether compacted rows may remain. `start` is the new start of the log, or null if the start is unchanged. */
    isDue: (start: Position | null): boolean => !isClean || start !== null,
    run: (appended: number): void => {
      isClean = oldest.run(sweptMin + sweptPerEntry * appended).changes === 0
    }
  }
}
