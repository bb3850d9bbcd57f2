/**
 * Creates, opens and checks the SQLite file that holds the log, and defines its schema.
 *
 * The file is built under a temporary name and then renamed, so it is always complete. Only one process opens it.
 */
import { closeSync, existsSync, openSync, readSync, renameSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import type { HardState } from "../../raft/Action.ts"
import type { Term } from "../../raft/Entry.ts"
import type { NodeId, StoreId } from "../../raft/Membership.ts"
import { syncPath } from "./FileSync.ts"
import { failure } from "./LogErrors.ts"
import * as NewLogFile from "./NewLogFile.ts"
import { checksumOfBoots, checksumOfHardState, checksumOfStart, checksumOfStore } from "./Row.ts"
import { pathIn, walPathIn } from "./SqliteConnection.ts"
import { logStart } from "./WritePath.ts"

/** The log file format. Increment it for any change that an older release cannot read. */
const formatVersion = 2

/** "Hold" in ASCII, stored as SQLite's application id. */
const applicationId = 0x486f6c64

/** The SQL that creates an empty log. The exact text of each table definition is part of the format. */
export const schemaFor = (nodeId: NodeId, storeId: StoreId): string => `
  CREATE TABLE store (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    node_id TEXT NOT NULL,
    store_id TEXT NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  INSERT INTO store VALUES (1, ${literal(nodeId)}, ${literal(storeId)}, ${checksumOfStore(nodeId, storeId)});
  CREATE TABLE hard_state (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    term INTEGER NOT NULL,
    voted_for TEXT,
    sequence INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  INSERT INTO hard_state VALUES (1, 0, NULL, 0, ${checksumOfHardState(noHardState, 0)});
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

const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`

/** Creates an empty log atomically: a crash leaves either no log file or a complete log file. */
export const create = (dataDir: string, nodeId: NodeId, storeId: StoreId): void => {
  NewLogFile.begin(dataDir, schemaFor(nodeId, storeId)).close()
  renameSync(NewLogFile.unfinishedPathIn(dataDir), pathIn(dataDir))
  syncPath(dataDir)
}

const noHardState: HardState = { term: 0 as Term, votedFor: null }

/** Runs SQLite's integrity check, and verifies the definitions of the tables. */
export const checkStructure = (database: DatabaseSync, dataDir: string): void => {
  const [found] = Object.values(database.prepare("PRAGMA quick_check(1)").get() ?? {})
  if (found !== "ok") throw failure("corrupt", dataDir, `${pathIn(dataDir)} fails SQLite's check: ${String(found)}`)
  // A read-only connection ignores CHECK clauses, so only the text shows corruption that would fail the next write.
  const stored = database.prepare("SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ?")
  for (const [definition, table] of tableDefinitions) {
    if (stored.get(table!)?.["sql"] === definition) continue
    throw failure("corrupt", dataDir, `the definition of table ${table} is missing or has changed`)
  }
}

const tableDefinitions = [...schemaFor("" as NodeId, "" as StoreId).matchAll(/CREATE TABLE (\w+)[^;]+/g)]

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
  const version = formatOf(header)
  if (version === null) throw failure("corrupt", dataDir, `${path} is not a Holdfast log`)
  if (version === formatVersion) return
  const known = `${path} has format ${version}, but this release supports format ${formatVersion}`
  throw failure(version > formatVersion ? "unsupported-version" : "corrupt", dataDir, known)
}

/** Whether the first 100 bytes of a file are those of a log that this release can read and write. */
export const hasOwnHeader = (bytes: Uint8Array): boolean => {
  const header = Buffer.from(bytes)
  // SQLite opens a file with a newer write version, at byte 18, for reading only.
  return header.length === 100 && formatOf(header) === formatVersion && header[18]! <= 2
}

/** The format of a log with this header; null if the file is not a log. */
const formatOf = (header: Buffer): number | null =>
  header.toString("latin1", 0, 16) === "SQLite format 3\0" && header.readInt32BE(68) === applicationId
    ? header.readUInt32BE(60)
    : null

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
  for (const file of existingFiles(dataDir)) syncPath(file)
  syncPath(dataDir)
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
