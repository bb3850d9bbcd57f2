/**
 * Reads the log at startup and verifies it: each row against its checksum, and the rows together against the log's
 * invariants. An invalid row is reported with its table and index. Nothing is repaired.
 */
import type { DatabaseSync } from "node:sqlite"
import type { HardState } from "../../raft/Action.ts"
import type { Entry, LogIndex, Position, Term } from "../../raft/Entry.ts"
import type { NodeId, StoreId } from "../../raft/Membership.ts"
import type { Recovered } from "../LogStore.ts"
import type { PeerMark } from "../StoreHighWaterMark.ts"
import { failure } from "./LogErrors.ts"
import {
  type BootRow,
  checksumOfBoots,
  checksumOfEntry,
  checksumOfHardState,
  checksumOfPeer,
  checksumOfStart,
  checksumOfStore,
  decodePayload,
  type EntryRow,
  type HardStateRow,
  type PeerRow,
  type StartRow,
  type StoreRow
} from "./Row.ts"
import { checkLastTerm, checkSuccessor } from "./WritePath.ts"

/** Returns the identity of the log, after checking that the log belongs to the given node, if any. */
export const readStore = (
  database: DatabaseSync,
  dataDir: string,
  self: NodeId | null
): Pick<Recovered, "nodeId" | "storeId"> => {
  const row = database.prepare("SELECT node_id, store_id, checksum FROM store").get() as StoreRow | undefined
  if (row === undefined) throw failure("corrupt", dataDir, "table store has no row")
  const [nodeId, storeId] = [row.node_id as NodeId, row.store_id as StoreId]
  expectChecksum(dataDir, "table store", row.checksum, checksumOfStore(nodeId, storeId))
  if (self === null || nodeId === self) return { nodeId, storeId }
  throw failure("wrong-node", dataDir, `belongs to node ${nodeId}, and this is node ${self}`)
}

const expectChecksum = (dataDir: string, what: string, stored: number, computed: number): void => {
  if (stored === computed) return
  throw failure("corrupt", dataDir, `${what} has checksum ${stored}, but its contents give ${computed}`)
}

type Found = Omit<Recovered, "nodeId" | "storeId"> & {
  /** The sequence number of the last write. */
  readonly sequence: number
}

/** Reads all persistent state. */
export const recover = (database: DatabaseSync, dataDir: string): Found => {
  const entries: Array<Entry> = []
  return { ...scan(database, dataDir, (entry) => entries.push(entry)), entries }
}

/** Verifies all persistent state, and passes each entry to `keep`. */
export const scan = (database: DatabaseSync, dataDir: string, keep: (entry: Entry) => void): Omit<Found, "entries"> => {
  const { hardState, ...hard } = readHardState(database, dataDir)
  const { start, ...begin } = readStart(database, dataDir)
  const { boots, ...boot } = readBoots(database, dataDir)
  const { peers, ...others } = readPeers(database, dataDir)
  const { last, ...log } = readEntries(database, dataDir, start, keep)
  const violation = checkLastTerm(hardState, last)
  if (violation !== undefined) throw failure("corrupt", dataDir, `in table entry, ${violation}`)
  const sequence = Math.max(...[hard, begin, boot, others, log].map(({ sequence }) => sequence))
  return { hardState, start, boots, peers, sequence }
}

/** Reads the term and vote. A missing row is an error, because a node that forgot its vote could vote twice (§5.2). */
const readHardState = (database: DatabaseSync, dataDir: string) => {
  const select = database.prepare("SELECT term, voted_for, sequence, checksum FROM hard_state")
  const row = select.get() as HardStateRow | undefined
  if (row === undefined) throw failure("corrupt", dataDir, "table hard_state has no row: term and vote are lost")
  const hardState: HardState = { term: row.term as Term, votedFor: row.voted_for as NodeId | null }
  expectChecksum(dataDir, "table hard_state", row.checksum, checksumOfHardState(hardState, row.sequence))
  return { hardState, sequence: row.sequence }
}

/** Reads the start position, which distinguishes a compacted log from a log that has lost its first entries. */
const readStart = (database: DatabaseSync, dataDir: string) => {
  const select = database.prepare("SELECT log_index, term, time, sequence, checksum FROM start")
  const row = select.get() as StartRow | undefined
  if (row === undefined) throw failure("corrupt", dataDir, "table start has no row")
  const start: Position = { index: row.log_index as LogIndex, term: row.term as Term, time: row.time }
  expectChecksum(dataDir, "table start", row.checksum, checksumOfStart(start, row.sequence))
  return { start, sequence: row.sequence }
}

const readBoots = (database: DatabaseSync, dataDir: string) => {
  const row = database.prepare("SELECT boots, sequence, checksum FROM boot").get() as BootRow | undefined
  if (row === undefined) throw failure("corrupt", dataDir, "table boot has no row")
  expectChecksum(dataDir, "table boot", row.checksum, checksumOfBoots(row.boots, row.sequence))
  return { boots: row.boots, sequence: row.sequence }
}

const readPeers = (database: DatabaseSync, dataDir: string) => {
  const peers = new Map<StoreId, PeerMark>()
  let last = 0
  for (const row of database.prepare("SELECT * FROM peer ORDER BY sequence").iterate()) {
    const { boots, checksum, match_index, sequence, store_id } = row as unknown as PeerRow
    const storeId = store_id as StoreId
    const mark: PeerMark = { boots, matchIndex: match_index as LogIndex }
    expectChecksum(dataDir, `store ${storeId} in table peer`, checksum, checksumOfPeer(storeId, mark, sequence))
    peers.set(storeId, mark)
    last = sequence
  }
  return { peers, sequence: last }
}

/** Reads the entries after the start of the log. Compacted rows that have not been deleted yet are skipped. */
const readEntries = (database: DatabaseSync, dataDir: string, start: Position, keep: (entry: Entry) => void) => {
  const pageAfter = makePager(database)
  const copyToSlab = makeSlab()
  let [last, sequence] = [start, 0]
  for (let page = pageAfter(last.index); page.length > 0; page = pageAfter(last.index)) {
    for (const row of page) {
      const entry = readEntry(dataDir, row, copyToSlab)
      const violation = checkSuccessor(last, entry) ?? checkWriteOrder(sequence, row)
      if (violation !== undefined) throw failure("corrupt", dataDir, `in table entry, ${violation}`)
      keep(entry)
      last = entry
      sequence = row[5]
    }
  }
  return { last, sequence }
}

/**
 * Reads the rows after an index in pages, because reading them individually takes 50% longer. Each page's row count is
 * estimated from the previous page, aiming at `pageBytes`.
 */
const makePager = (database: DatabaseSync): (after: number) => ReadonlyArray<EntryRow> => {
  const select = database.prepare(
    "SELECT log_index, term, time, kind, payload, sequence, checksum FROM entry WHERE log_index > ? " +
      "ORDER BY log_index LIMIT ?"
  )
  select.setReturnArrays(true)
  let count = pageRowsFirst
  return (after) => {
    // The rows are arrays here, which SQLite's typings do not express. The integrity check has verified the column
    // types.
    const page = select.all(after, count) as ReadonlyArray<unknown> as ReadonlyArray<EntryRow>
    const bytes = page.reduce((sum, [, , , , payload]) => sum + payload.length, 0)
    count = Math.min(pageRowsMax, Math.max(1, Math.floor(pageBytes * page.length / (bytes + 1))))
    return page
  }
}

const [pageRowsFirst, pageRowsMax, pageBytes] = [16, 1_024, 1_048_576]

const readEntry = (dataDir: string, row: EntryRow, copyToSlab: (bytes: Uint8Array) => Uint8Array): Entry => {
  const [index, term, time, kind, bytes, sequence, checksum] = row
  const computed = checksumOfEntry(index, term, time, kind, bytes, sequence)
  if (checksum !== computed) expectChecksum(dataDir, `entry ${index} in table entry`, checksum, computed)
  const payload = decodePayload(kind, copyToSlab(bytes))
  if (payload === undefined) {
    throw failure("unsupported-version", dataDir, `entry ${index} has an unknown payload of kind ${kind}`)
  }
  return { index: index as LogIndex, term: term as Term, time, payload }
}

/** Checks that write sequence numbers never decrease along the log, since a write replaces all later entries. */
const checkWriteOrder = (before: number, [index, , , , , sequence]: EntryRow): string | undefined =>
  sequence < before
    ? `entry ${index} comes from write ${sequence}, but the one before it from write ${before}`
    : undefined

const slabBytes = 65_536

/**
 * Returns a function that copies small byte arrays into shared slabs. For most entries, a separate array would cost
 * more memory than its contents. The copies are never modified.
 */
const makeSlab = (): (bytes: Uint8Array) => Uint8Array => {
  let slab = new Uint8Array(0)
  let used = 0
  return (bytes) => {
    if (bytes.length > slab.length - used) {
      // A large array is kept as it is, which leaves the current slab for small ones.
      if (bytes.length > slabBytes / 4) return bytes
      slab = new Uint8Array(slabBytes)
      used = 0
    }
    slab.set(bytes, used)
    // Equivalent to `subarray`, and twice as fast.
    const copy = new Uint8Array(slab.buffer, used, bytes.length)
    used += bytes.length
    return copy
  }
}
