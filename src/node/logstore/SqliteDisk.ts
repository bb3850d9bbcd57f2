/**
 * Writes to an open log: one transaction and one sync for each write, and checkpoints so small that they cause no
 * delay.
 *
 * A failed write leaves nothing behind. A successful write stays, even if the checkpoint after it fails.
 */
import { Effect } from "effect"
import type { DatabaseSync } from "node:sqlite"
import { crc32 } from "node:zlib"
import type { HardState } from "../../raft/Action.ts"
import { type Entry, entryBytes, type Position } from "../../raft/Entry.ts"
import type { StoreId } from "../../raft/Membership.ts"
import { type LogStoreError, peerMarksMax } from "../LogStore.ts"
import type { PeerMark } from "../peers/PeerMark.ts"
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
import type { Watermark } from "./Watermark.ts"
import type { Change, Disk, Tail } from "./WritePath.ts"

/**
 * How large the write-ahead log may get before it is moved into the file, which then takes about as long as two
 * commits. Small writes do not fill a page, so with them the log really grows to about four times this size, and to
 * thirty times while they also delete compacted entries.
 */
const checkpointBytes = 1_048_576

/**
 * With less than this, the store has one or a few requests to write, and nobody else waits. Another thread would cost
 * them more time than it saves.
 */
const backgroundSyncBytesMin = 1_024

const bytesOf = (entries: ReadonlyArray<Entry>): number => entries.reduce((sum, entry) => sum + entryBytes(entry), 0)

interface Options {
  readonly database: DatabaseSync
  readonly dataDir: string
  readonly storeId: StoreId
  /** How often the store was opened, including this time. */
  readonly boots: number
  readonly tail: Tail
  /** The number of the last write so far. */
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
  // The sync covers at least what was stored before it.
  const recorded = (sync: Effect.Effect<void, LogStoreError>) =>
    Effect.suspend(() => {
      const through = sequence
      return Effect.map(sync, () => watermark.record(through))
    })
  const syncInBackground = recorded(wal.syncInBackground)
  return {
    tail: () => tail,
    positionAt: (index) => attempt(dataDir, () => select.get(index) as unknown as Position),
    store: (change) =>
      Effect.andThen(checkpoint.before, attemptWithRetry(dataDir, () => checkpoint.count(commit(change)))),
    sync: recorded(wal.sync),
    syncInBackground: ({ entries }) => bytesOf(entries) < backgroundSyncBytesMin ? null : syncInBackground
  }
}

/**
 * Moves the write-ahead log into the file before it exceeds its limit. This happens before a write, so that a failed
 * sync counts as the failure of that write. If the disk is too full for a checkpoint, the write itself may still find
 * room.
 *
 * All nodes of a cluster write the same. If all moved their logs before the same write, no majority would go on
 * meanwhile. So each store starts at a place of its own.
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
    before: Effect.suspend(() => {
      if (bytes < checkpointBytes) return Effect.void
      bytes = 0
      return run
    }),
    count: (written: number) => {
      bytes += written
    }
  }
}

/**
 * The additional bytes that a write leaves for a checkpoint. Each write adds at least a page to the write-ahead log,
 * but successive writes change the same pages, which are moved once.
 */
const overheadBytes = 1024

/** How many compacted rows are deleted with each write at least, and how many more for each new entry. */
const [sweptMin, sweptPerEntry] = [64, 2]

/**
 * Makes a change, and returns about how many bytes it has left for the next checkpoint. The first change also records
 * that the store was opened once more: before it, the store has promised nothing.
 */
const makeTransact = (database: DatabaseSync, boots: number) => {
  const [begin, commit] = [database.prepare("BEGIN"), database.prepare("COMMIT")]
  const cut = database.prepare("DELETE FROM entry WHERE log_index > ?")
  const insert = database.prepare("INSERT INTO entry VALUES (?, ?, ?, ?, ?, ?, ?)")
  const metadata = makeMetadataWriter(database)
  const sweep = makeSweep(database)
  let isBootRecorded = false

  /** SQLite makes a transaction of a single statement by itself, in two thirds of the time. */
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
      // After some failures SQLite has rolled back already.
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

/** The tables beside the log. */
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

/** Deletes the oldest rows before the start of the log. If there are none, it waits until the start moves. */
const makeSweep = (database: DatabaseSync) => {
  // With two bounds, SQLite would search by one and check the other on each row before it, perhaps a million rows. So
  // there is only one.
  const oldest = database.prepare(
    "DELETE FROM entry WHERE log_index <= " +
      "min((SELECT log_index FROM start), (SELECT min(log_index) FROM entry) + ? - 1)"
  )
  let isClean = false
  return {
    /** `start` is the new start of the log; null if it stays. */
    isDue: (start: Position | null): boolean => !isClean || start !== null,
    run: (appended: number): void => {
      isClean = oldest.run(sweptMin + sweptPerEntry * appended).changes === 0
    }
  }
}
