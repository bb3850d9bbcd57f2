/**
 * Translates exceptions from Node's file system and from SQLite into `LogStoreError`. Any other exception is a bug and
 * remains a defect.
 *
 * Every message names the data directory and the remedy. After `full`, the node resumes as soon as space is available.
 * `in-use` means that another process has the directory. All other reasons need operator action.
 */
import { Effect, Predicate } from "effect"
import { describeError, isQuotaExceeded } from "../../config/FileErrors.ts"
import { LogStoreError } from "../LogStore.ts"

type Reason = LogStoreError["reason"]

// An older copy of a data directory would start without an error, but lack later votes and acknowledged entries (§5.2).
export const corruptionAdvice =
  "Restore the directory from a copy made after this node last stopped, or start the node with " +
  "--join, which rejoins as a new member and then moves this data aside (--rejoin moves it at once)"

const messageTemplates: Record<Reason, (dataDir: string, detail: string) => string> = {
  "in-use": (dataDir) =>
    `The data directory ${dataDir} is in use by another process. Stop that process, or choose another directory.`,
  "not-writable": (dataDir, detail) =>
    `The data directory ${dataDir} cannot be written (${detail}). Check the path and this user's permissions, ` +
    "or choose another directory.",
  full: (dataDir, detail) =>
    `The disk that holds ${dataDir} is full (${detail}). The write was discarded; make space ` +
    "available to continue.",
  corrupt: (dataDir, detail) => `The log in ${dataDir} is corrupt: ${detail}`,
  "wrong-node": (dataDir, detail) =>
    `The data directory ${dataDir} ${detail}. Start the node that it belongs to, or choose another directory.`,
  "unsupported-version": (dataDir, detail) =>
    `The log in ${dataDir} was written by a newer release: ${detail}. Start that release, or a later one.`,
  unfinished: (dataDir) =>
    `The data directory ${dataDir} contains an interrupted restore, so no node can start on it. Run ` +
    "`holdfast snapshot restore` on it again, or choose another directory.",
  "not-rewritten": (dataDir, detail) => `The log in ${dataDir} cannot be rewritten (${detail}). Check the disk.`,
  io: (dataDir, detail) =>
    `The disk that holds ${dataDir} has failed (${detail}). Nothing more is written to it; check the ` +
    "disk before restarting this node."
}

/** Builds a `LogStoreError`. `detail` describes the problem, and is inserted into the message. */
export const failure = (reason: Reason, dataDir: string, detail: string, cause?: unknown): LogStoreError => {
  const text = messageTemplates[reason](dataDir, detail)
  const texts = reason === "corrupt" ? { message: `${text}. ${corruptionAdvice}.`, problem: text } : { message: text }
  return new LogStoreError({ reason, detail, ...texts, ...cause !== undefined && { cause } })
}

/** Runs code that calls Node.js or SQLite, and fails with its exceptions as `LogStoreError`. */
export const attempt = <A>(dataDir: string, run: () => A): Effect.Effect<A, LogStoreError> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(run())
    } catch (thrown) {
      return failWith(dataDir, thrown)
    }
  })

/** Fails with an exception from Node.js or SQLite as `LogStoreError`. */
const failWith = (dataDir: string, thrown: unknown): Effect.Effect<never, LogStoreError> => {
  if (thrown instanceof LogStoreError) return Effect.fail(thrown)
  const classified = classify(thrown)
  if (classified === undefined) return Effect.die(thrown)
  return Effect.fail(failure(classified.reason, dataDir, classified.detail, thrown))
}

/** Classifies an exception from Node.js or SQLite. Returns undefined for any other exception. */
export const classify = (thrown: unknown): { readonly reason: Reason; readonly detail: string } | undefined => {
  const reason = reasonOf(thrown)
  return reason === undefined ? undefined : { reason, detail: detailOf(thrown) }
}

/** SQLite's primary result codes (https://sqlite.org/rescode.html). Any other code indicates misuse. */
const sqliteReasons = new Map<number, Reason>([
  [1, "corrupt"], // SQLITE_ERROR: the statements are valid, so the schema must be wrong
  [3, "not-writable"], // SQLITE_PERM
  [5, "in-use"], // SQLITE_BUSY
  [6, "in-use"], // SQLITE_LOCKED
  [7, "io"], // SQLITE_NOMEM
  [8, "not-writable"], // SQLITE_READONLY
  [10, "io"], // SQLITE_IOERR
  [11, "corrupt"], // SQLITE_CORRUPT
  [13, "full"], // SQLITE_FULL
  [14, "not-writable"], // SQLITE_CANTOPEN
  [15, "in-use"], // SQLITE_PROTOCOL
  [26, "corrupt"] // SQLITE_NOTADB
])

/** Extended codes whose meaning differs from that of their primary code. */
const sqliteExtendedReasons = new Map<number, Reason>([
  [522, "corrupt"], // SQLITE_IOERR_SHORT_READ: the file is too short
  [3850, "not-writable"] // SQLITE_IOERR_LOCK: the file system does not allow this process to lock files
])

const nodeReasons = new Map<string, Reason>([
  ["EACCES", "not-writable"],
  ["EEXIST", "not-writable"],
  ["EISDIR", "not-writable"],
  ["ELOOP", "not-writable"],
  // Too many open files. The disk and its content are fine.
  ["EMFILE", "not-writable"],
  ["ENFILE", "not-writable"],
  ["ENAMETOOLONG", "not-writable"],
  ["ENOENT", "not-writable"],
  ["ENOTDIR", "not-writable"],
  ["EPERM", "not-writable"],
  ["EROFS", "not-writable"],
  ["ENOSPC", "full"],
  // The log contains a number above 2^53, which no node writes.
  ["ERR_OUT_OF_RANGE", "corrupt"]
])

const reasonOf = (thrown: unknown): Reason | undefined => {
  if (!Predicate.isObject(thrown)) return undefined
  if (isQuotaExceeded(thrown)) return "full"
  const { code, errcode, syscall } = thrown as { code?: unknown; errcode?: unknown; syscall?: unknown }
  if (typeof errcode === "number") return sqliteExtendedReasons.get(errcode) ?? sqliteReasons.get(errcode & 0xff)
  if (typeof code !== "string") return undefined
  return nodeReasons.get(code) ?? (typeof syscall === "string" ? "io" : undefined)
}

const detailOf = (thrown: unknown): string => {
  if (!(thrown instanceof Error)) return String(thrown)
  const { errcode } = thrown as { errcode?: number }
  return errcode === undefined ? describeError(thrown) : `${thrown.message}, SQLite code ${errcode}`
}
