/**
 * The directory that holds a node's persistent state. It is created on the first start and locked for one process.
 *
 * The operating system releases the lock when the process exits for any reason. No other code may open the lock file,
 * because a process loses a POSIX lock when it closes any descriptor of that file.
 */
import { Effect } from "effect"
import { accessSync, constants, existsSync, mkdirSync, statSync } from "node:fs"
import { userInfo } from "node:os"
import { dirname, join, resolve } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { LogStoreError } from "../LogStore.ts"
import { syncPath } from "./FileSync.ts"
import { attempt, failure } from "./LogErrors.ts"

export const lockPathIn = (dataDir: string): string => join(dataDir, "LOCK")

/** Creates the directory if necessary, and locks it. */
export const acquire = (dataDir: string) =>
  Effect.andThen(attempt(dataDir, () => make(dataDir)), acquireExisting(dataDir))

/** Locks the directory for this process until the scope closes. */
export const acquireExisting = Effect.fnUntraced(function*(dataDir: string) {
  const path = lockPathIn(dataDir)
  yield* attempt(dataDir, () => checkPermissions(dataDir, [path]))
  const lock = yield* Effect.acquireRelease(
    attempt(dataDir, () => new DatabaseSync(path)),
    (lock) => Effect.ignore(attempt(dataDir, () => lock.close()))
  )
  yield* attempt(dataDir, () => {
    // The transaction is never used: SQLite locks the file and writes nothing.
    lock.exec("PRAGMA journal_mode = MEMORY")
    lock.exec("BEGIN EXCLUSIVE")
  })
})

/** Keeps any node from using the directory until the scope closes, without modifying the directory. */
export const acquireToRead = Effect.fnUntraced(function*(dataDir: string) {
  const path = lockPathIn(dataDir)
  if (!existsSync(path)) return
  const lock = yield* Effect.acquireRelease(
    attempt(dataDir, () => new DatabaseSync(path, { readOnly: true })),
    (lock) => Effect.ignore(attempt(dataDir, () => lock.close()))
  )
  yield* attempt(dataDir, () => lock.exec("BEGIN; PRAGMA schema_version"))
})

// Avoids `mkdirSync` with `recursive`, which never returns under a parent that cannot have children, such as /proc.
/** Durably creates the directory and any missing parents. */
export const make = (dataDir: string, path = resolve(dataDir)): void => {
  if (!existsSync(path)) {
    make(dataDir, dirname(path))
    if (makeOne(path)) return void syncPath(dirname(path))
  }
  if (!statSync(path).isDirectory()) throw failure("not-writable", dataDir, `${path} is not a directory`)
  syncParent(path)
}

/** Creates one directory. Returns false if it exists, because nodes that start together may create the same parent. */
const makeOne = (path: string): boolean => {
  try {
    mkdirSync(path, { mode: 0o700 })
    return true
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === "EEXIST") return false
    throw thrown
  }
}

// The process that created the directory may have been killed before it synced the parent. If the parent is not
// writable, no node created the directory.
const syncParent = (path: string): void => {
  const parent = dirname(path)
  if (isWritable(parent)) syncPath(parent)
}

const isWritable = (path: string): boolean => {
  try {
    accessSync(path, constants.W_OK | constants.R_OK)
    return true
  } catch {
    return false
  }
}

/**
 * Checks that this process can read and write each existing file in `paths`. Without this check, SQLite would open a
 * read-only file without locking it, and report an I/O error on the first write.
 */
export const checkPermissions = (dataDir: string, paths: ReadonlyArray<string>): void => {
  for (const path of paths) {
    try {
      // Do not open the files: closing any descriptor of a file releases the process's lock on it.
      if (existsSync(path)) accessSync(path, constants.R_OK | constants.W_OK)
    } catch (thrown) {
      throw (thrown as NodeJS.ErrnoException).code === "EACCES" ? permissionDenied(dataDir, path, thrown) : thrown
    }
  }
}

const permissionDenied = (dataDir: string, path: string, cause: unknown): LogStoreError => {
  const user = userName()
  return new LogStoreError({
    reason: "not-writable",
    message: `The data directory ${dataDir} cannot be written: the user ${user} lacks read or write ` +
      `permission on ${path}. As root, run \`chown -R ${user} ${dataDir}\` and \`chmod -R u+rwX ` +
      `${dataDir}\`.`,
    cause
  })
}

/** Returns the user's name, or the UID in containers where the user has no name. */
const userName = (): string => {
  try {
    return userInfo().username
  } catch {
    return String(statSync("/proc/self").uid)
  }
}
