/**
 * Creates, opens and checks the SQLite file that holds the log, and defines its schema.
 *
 * The file is built under a temporary name and then renamed, so it is always complete. Only one process opens it.
 */
import { closeSync, existsSync, openSync, readSync, renameSync, rmSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import type { HardState } from "../../raft/Action.ts"
import type { Term } from "../../raft/Entry.ts"
import type { NodeId, StoreId } from "../../raft/Membership.ts"
import * as DataDirectory from "./DataDirectory.ts"
import { failure } from "./LogErrors.ts"
import { checksumOfBoots, checksumOfHardState, checksumOfStart, checksumOfStore } from "./Row.ts"
import { flushDriveCache, pathIn, walPathIn } from "./SqliteConnection.ts"
import { logStart } from "./WritePath.ts"

/** The log file format. Increment it for any change that an older release cannot read. */
const formatVersion = 2

/** "Hold" in ASCII, stored as SQLite's application id. */
const applicationId = 0x486f6c64

const schema = `
  CREATE TABLE store (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    node_id TEXT NOT NULL,
    store_id TEXT NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE hard_state (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    term INTEGER NOT NULL,
    voted_for TEXT,
    sequence INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE entry (
    log_index INTEGER PRIMARY KEY,
    term INTEGER NOT NULL,
    time INTEGER NOT NULL,
    kind INTEGER NOT NULL,
    payload BLOB NOT NULL,
    sequence INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE start (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    log_index INTEGER NOT NULL,
    term INTEGER NOT NULL,
    time INTEGER NOT NULL,
    sequence INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  INSERT INTO start VALUES (1, 0, 0, 0, 0, ${checksumOfStart(logStart, 0)});
  CREATE TABLE boot (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    boots INTEGER NOT NULL,
    sequence INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  INSERT INTO boot VALUES (1, 0, 0, ${checksumOfBoots(0, 0)});
  CREATE TABLE peer (
    store_id TEXT PRIMARY KEY,
    boots INTEGER NOT NULL,
    match_index INTEGER NOT NULL,
    sequence INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  PRAGMA application_id = ${applicationId};
  PRAGMA user_version = ${formatVersion};
`

/** Creates an empty log atomically: a crash leaves either no log file or a complete log file. */
export const create = (dataDir: string, nodeId: NodeId, storeId: StoreId): void => {
  const path = pathIn(dataDir)
  const unfinished = `${path}.new`
  for (const suffix of ["", "-journal", "-wal"]) rmSync(`${unfinished}${suffix}`, { force: true })
  // SQLite creates world-readable files. The write-ahead log inherits the permissions of the database file.
  closeSync(openSync(unfinished, "w", 0o600))
  const database = new DatabaseSync(unfinished)
  try {
    database.exec(`${flushDriveCache}; PRAGMA synchronous = FULL; BEGIN; ${schema}`)
    database.prepare("INSERT INTO store VALUES (1, ?, ?, ?)").run(nodeId, storeId, checksumOfStore(nodeId, storeId))
    database.prepare("INSERT INTO hard_state VALUES (1, 0, NULL, 0, ?)").run(checksumOfHardState(noHardState, 0))
    database.exec("COMMIT; PRAGMA journal_mode = WAL")
  } finally {
    database.close()
  }
  renameSync(unfinished, path)
  DataDirectory.sync(dataDir)
}

const noHardState: HardState = { term: 0 as Term, votedFor: null }

/** Runs SQLite's integrity check. */
export const checkStructure = (database: DatabaseSync, dataDir: string): void => {
  const [found] = Object.values(database.prepare("PRAGMA quick_check(1)").get() ?? {})
  if (found !== "ok") throw failure("corrupt", dataDir, `${pathIn(dataDir)} fails SQLite's check: ${String(found)}`)
}

/** Reads every byte of the log's files, and throws if a read fails. SQLite must not have the files open. */
export const checkReadable = (dataDir: string): void => {
  const chunk = Buffer.allocUnsafe(1_048_576)
  for (const path of existingFiles(dataDir)) {
    const file = openSync(path, "r")
    try {
      for (let at = 0, read = 1; read > 0; at += read) read = readSync(file, chunk, 0, chunk.length, at)
    } finally {
      closeSync(file)
    }
  }
}

const existingFiles = (dataDir: string): ReadonlyArray<string> =>
  [pathIn(dataDir), walPathIn(dataDir)].filter((path) => existsSync(path))

/** Checks the file header before SQLite opens the file. */
export const checkHeader = (dataDir: string): void => {
  const path = pathIn(dataDir)
  const header = readStart(path, 100)
  const isOurs = header.toString("latin1", 0, 16) === "SQLite format 3\0" && header.readInt32BE(68) === applicationId
  if (!isOurs) throw failure("corrupt", dataDir, `${path} is not a Holdfast log`)
  const version = header.readUInt32BE(60)
  if (version === formatVersion) return
  const known = `${path} has format ${version}, but this release supports format ${formatVersion}`
  throw failure(version > formatVersion ? "unsupported-version" : "corrupt", dataDir, known)
}

/** Reads the first `length` bytes of a file, padded with zeros if the file is shorter. */
const readStart = (path: string, length: number): Buffer => {
  const bytes = Buffer.alloc(length)
  const file = openSync(path, "r")
  try {
    readSync(file, bytes, 0, length, 0)
  } finally {
    closeSync(file)
  }
  return bytes
}

/**
 * Syncs the log files before SQLite opens them. A killed process may have left unsynced writes in the page cache, and
 * the node is about to treat those writes as durable.
 */
export const sync = (dataDir: string): void => {
  for (const file of existingFiles(dataDir)) DataDirectory.sync(file)
  DataDirectory.sync(dataDir)
}

/**
 * Whether the log file exists. Throws if the file is missing but its WAL or watermark exists, which means data loss.
 */
export const exists = (dataDir: string, companions: ReadonlyArray<string>): boolean => {
  const path = pathIn(dataDir)
  if (existsSync(path)) return true
  const left = companions.find((name) => existsSync(name))
  if (left !== undefined) throw failure("corrupt", dataDir, `${path} is missing, but ${left} exists`)
  return false
}
