/**
 * Opens SQLite connections to the log in such a way that closing them does not modify it.
 *
 * SQLite checkpoints and deletes the write-ahead log when its last connection closes, also when a thread ends. After a
 * failed sync, that would copy unverified pages into the database. After a corrupt frame, it would delete the intact
 * writes that follow. Node has no option against this, so a read-only connection, which cannot checkpoint, is opened
 * first and closed last. Only a clean shutdown closes the connections in the other order.
 */
import { platform } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"

export const pathIn = (dataDir: string): string => join(dataDir, "log.sqlite")

export const walPathIn = (dataDir: string): string => `${pathIn(dataDir)}-wal`

/**
 * `unix-excl` locks the file against other processes, and shares the index of the write-ahead log between this
 * process's connections on the heap. The default needs a third file for that index, which a full disk could not hold.
 */
const uriOf = (dataDir: string): string =>
  `${pathToFileURL(pathIn(dataDir)).href}${platform() === "win32" ? "" : "?vfs=unix-excl"}`

/** Opens the connection that writes. In WAL mode, a connection from `openReader` must be open. */
export const openWriter = (dataDir: string): DatabaseSync => new DatabaseSync(uriOf(dataDir))

/** Opens a read-only connection. Another connection of this process must hold the lock. */
export const openReadOnly = (dataDir: string): DatabaseSync => new DatabaseSync(uriOf(dataDir), { readOnly: true })

/** Locks the log for this process, and returns a read-only connection. */
export const openReader = (dataDir: string): DatabaseSync => {
  const reader = openReadOnly(dataDir)
  try {
    lock(dataDir, reader)
    return reader
  } catch (thrown) {
    reader.close()
    throw thrown
  }
}

/** Only a writable connection can take the lock, which then lasts as long as any connection is open. */
const lock = (dataDir: string, reader: DatabaseSync): void => {
  const locker = openWriter(dataDir)
  try {
    locker.exec(firstRead)
  } finally {
    // Even a read that fails on a corrupt file opens the write-ahead log, so the reader must follow in any case.
    try {
      reader.exec(firstRead)
    } finally {
      locker.close()
    }
  }
}

const firstRead = "PRAGMA schema_version"

/** Whether the log is in WAL mode. A log leaves that mode if another tool rewrites it, as `VACUUM INTO` does. */
export const usesWal = (connection: DatabaseSync): boolean =>
  connection.prepare("PRAGMA journal_mode").get()!["journal_mode"] === "wal"

/** Switches the log to WAL mode, and returns whether SQLite did so. No other connection may be open. */
export const enableWal = (dataDir: string): boolean => {
  const writer = openWriter(dataDir)
  try {
    writer.exec(`${flushDriveCache}; PRAGMA journal_mode = WAL`)
    return usesWal(writer)
  } finally {
    writer.close()
  }
}

/**
 * On macOS, `fsync` leaves data in the drive's cache, which a power failure loses. These pragmas make SQLite flush that
 * cache, as Node does in `fdatasync`. They have no effect elsewhere.
 */
export const flushDriveCache = "PRAGMA fullfsync = 1; PRAGMA checkpoint_fullfsync = 1"
