/**
 * Makes a change of the log in one transaction of SQLite, which is one sync: all of it, or nothing.
 *
 * Compacted entries are deleted little by little, a few rows with each transaction, so that none takes long. They are
 * not read any more, because the log starts after them.
 */
import type { DatabaseSync } from "node:sqlite"
import type { HardState } from "../../raft/Action.ts"
import type { Position } from "../../raft/Entry.ts"
import type { StoreId } from "../../raft/Membership.ts"
import { peerMarksMax } from "../LogStore.ts"
import type { PeerMark } from "../peers/PeerMark.ts"
import { checksumOfBoots, checksumOfHardState, checksumOfPeer, checksumOfStart, type EntryRow } from "./Row.ts"
import type { Change } from "./Writing.ts"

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
export const makeTransact = (database: DatabaseSync, boots: number) => {
  const [begin, commit] = [database.prepare("BEGIN"), database.prepare("COMMIT")]
  const cut = database.prepare("DELETE FROM entry WHERE log_index > ?")
  const insert = database.prepare("INSERT INTO entry VALUES (?, ?, ?, ?, ?, ?, ?)")
  const beside = makeBeside(database)
  const sweep = makeSweep(database)
  let isBootNoted = false

  /** SQLite makes a transaction of a single statement by itself, in two thirds of the time. */
  const isOneEntry = ({ cutAfter, hardState, peers, start }: Change, rows: ReadonlyArray<EntryRow>) =>
    rows.length === 1 && isBootNoted && !sweep.isDue(start) && !hardState && cutAfter === null && peers.size === 0

  const run = ({ cutAfter, hardState, peers, start }: Change, rows: ReadonlyArray<EntryRow>, sequence: number) => {
    if (!isBootNoted) beside.boots(boots, sequence)
    if (hardState) beside.hardState(hardState, sequence)
    if (cutAfter !== null) cut.run(cutAfter)
    for (const row of rows) insert.run(...row)
    if (start) beside.start(start, sequence)
    if (peers.size > 0) beside.peers(peers, sequence)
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
    isBootNoted = true
  }

  return (change: Change, rows: ReadonlyArray<EntryRow>, sequence: number): number => {
    if (isOneEntry(change, rows)) insert.run(...rows[0]!)
    else runTogether(change, rows, sequence)
    return overheadBytes + rows.reduce((sum, [, , , , payload]) => sum + payload.length, 0)
  }
}

/** The tables beside the log. */
const makeBeside = (database: DatabaseSync) => {
  const hardState = database.prepare("UPDATE hard_state SET term = ?, voted_for = ?, sequence = ?, checksum = ?")
  const boot = database.prepare("UPDATE boot SET boots = ?, sequence = ?, checksum = ?")
  const start = database.prepare("UPDATE start SET log_index = ?, term = ?, time = ?, sequence = ?, checksum = ?")
  const peer = database.prepare("INSERT OR REPLACE INTO peer VALUES (?, ?, ?, ?, ?)")
  const forget = database.prepare(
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
      forget.run()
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
    run: (coming: number): void => {
      isClean = oldest.run(sweptMin + sweptPerEntry * coming).changes === 0
    }
  }
}
