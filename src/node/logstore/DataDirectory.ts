/**
 * The directory with everything that a node remembers. It is made on the first start, and locked for one process.
 *
 * The operating system releases the lock when the process ends, however it ends. No other code opens the lock's file:
 * a process loses such a lock as soon as it closes the file anywhere.
 */
import { Effect } from "effect"
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  fsyncSync,
  mkdirSync,
  openSync,
  statSync
} from "node:fs"
import { userInfo } from "node:os"
import { dirname, join, resolve } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { isUnsyncable } from "../config/FileFault.ts"
import { LogStoreError } from "../LogStore.ts"
import { attempt, failure } from "./LogErrors.ts"

/** Locks the directory for this process until the scope closes. */
export const acquire = Effect.fnUntraced(function*(dataDir: string) {
  const path = join(dataDir, "LOCK")
  yield* attempt(dataDir, () => make(dataDir))
  yield* attempt(dataDir, () => checkPermissions(dataDir, [path]))
  const lock = yield* Effect.acquireRelease(
    attempt(dataDir, () => new DatabaseSync(path)),
    (lock) => Effect.ignore(attempt(dataDir, () => lock.close()))
  )
  yield* attempt(dataDir, () => {
    // A transaction that is begun and never used: SQLite locks the file, and writes nothing.
    lock.exec("PRAGMA journal_mode = MEMORY")
    lock.exec("BEGIN EXCLUSIVE")
  })
})

/** Makes a file durable, or the names in a directory. False if the file system cannot do that for directories. */
export const sync = (path: string): boolean => {
  const file = openSync(path, "r")
  try {
    fsyncSync(file)
    return true
  } catch (thrown) {
    if (isUnsyncable(thrown) && fstatSync(file).isDirectory()) return false
    throw thrown
  } finally {
    closeSync(file)
  }
}

// Not `mkdirSync` with `recursive`: if a parent cannot have children, as in /proc, it never returns.
/** Makes the directory with its parents if it is missing, all of them durable. */
export const make = (dataDir: string, path = resolve(dataDir)): void => {
  if (!existsSync(path)) {
    make(dataDir, dirname(path))
    if (makeOne(path)) return void sync(dirname(path))
  }
  if (!statSync(path).isDirectory()) throw failure("not-writable", dataDir, `${path} is not a directory`)
  syncName(path)
}

/** False if it exists by now: nodes that start at the same moment may make the same parent directory. */
const makeOne = (path: string): boolean => {
  try {
    mkdirSync(path, { mode: 0o700 })
    return true
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === "EEXIST") return false
    throw thrown
  }
}

// The process that made the directory may have been killed before its name was on disk. If this process cannot write
// to the parent, it has not made it.
const syncName = (path: string): void => {
  const parent = dirname(path)
  if (isWritable(parent)) sync(parent)
}

const isWritable = (path: string): boolean => {
  try {
    accessSync(path, constants.W_OK | constants.R_OK)
    return true
  } catch {
    return false
  }
}

/** Files that are missing are no fault: this process will make them. */
export const checkPermissions = (dataDir: string, paths: ReadonlyArray<string>): void => {
  for (const path of paths) {
    try {
      // Not by opening them: a process loses its lock on a file when it closes that file anywhere.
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
    message: `The data directory ${dataDir} cannot be written: the user ${user} may not read and write ${path}. ` +
      `As root, run \`chown -R ${user} ${dataDir}\` and \`chmod -R u+rwX ${dataDir}\`.`,
    cause
  })
}

/** In some containers the user has a number and no name. */
const userName = (): string => {
  try {
    return userInfo().username
  } catch {
    return String(statSync("/proc/self").uid)
  }
}
