/**
 * Builds a log file under a temporary name and then switches to it, so that a crash leaves the old log or the new log.
 *
 * One rename cannot replace a log: SQLite would apply the old write-ahead log to the new file. The complete file is
 * therefore first renamed to `log.sqlite.repaired`. From then on it is the log, and every start finishes the switch.
 */
import { closeSync, existsSync, openSync, renameSync, rmSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { syncPath } from "./FileSync.ts"
import { flushDriveCache, pathIn, walPathIn } from "./SqliteConnection.ts"

export const unfinishedPathIn = (dataDir: string): string => `${pathIn(dataDir)}.new`

export const repairedPathIn = (dataDir: string): string => `${pathIn(dataDir)}.repaired`

/** Creates the temporary file from the SQL of an empty log, and returns its connection. */
export const begin = (dataDir: string, schema: string): DatabaseSync => {
  discard(dataDir)
  // SQLite creates world-readable files. The write-ahead log inherits the permissions of the database file.
  closeSync(openSync(unfinishedPathIn(dataDir), "w", 0o600))
  const database = new DatabaseSync(unfinishedPathIn(dataDir))
  try {
    database.exec(`${flushDriveCache}; PRAGMA synchronous = FULL; PRAGMA locking_mode = EXCLUSIVE`)
    database.exec(`BEGIN; ${schema}; COMMIT; PRAGMA journal_mode = WAL`)
    return database
  } catch (thrown) {
    database.close()
    throw thrown
  }
}

/** Deletes the temporary file, if there is one. */
export const discard = (dataDir: string): void => {
  for (const suffix of ["", "-journal", "-wal"]) rmSync(`${unfinishedPathIn(dataDir)}${suffix}`, { force: true })
}

/** Replaces the log with the repaired file, if there is one. No connection may be open. */
export const finishSwitch = (dataDir: string): void => {
  if (!existsSync(repairedPathIn(dataDir))) return
  // A killed process may not have synced the name of the repaired file.
  syncPath(dataDir)
  rmSync(walPathIn(dataDir), { force: true })
  syncPath(dataDir)
  renameSync(repairedPathIn(dataDir), pathIn(dataDir))
  syncPath(dataDir)
}
