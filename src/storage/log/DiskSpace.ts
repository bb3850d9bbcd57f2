/**
 * Distinguishes a full disk from a failed one. SQLite reports an exceeded disk quota (EDQUOT) as a generic I/O error,
 * so after a failed write, a temporary file probes for free space.
 */
import { closeSync, openSync, rmSync, writeSync } from "node:fs"
import { join } from "node:path"
import { isQuotaExceeded } from "../../config/FileErrors.ts"

/**
 * Runs a SQLite transaction, and throws the system's error if it failed for lack of space. If a write fails although
 * the disk now has space, the transaction is retried once, because the space may have been freed only just now. A
 * failed sync is never retried.
 */
export const withSpaceCheck = <A>(dataDir: string, run: () => A, retries = 1): A => {
  try {
    return run()
  } catch (thrown) {
    if (sqliteCodeOf(thrown) !== sqliteWriteFailed) throw thrown
    probe(dataDir)
    if (retries === 0) throw thrown
    return withSpaceCheck(dataDir, run, retries - 1)
  }
}

/** Runs optional work, such as a checkpoint. Returns false if the disk has no space for it. */
export const unlessFull = (dataDir: string, run: () => void): boolean => {
  try {
    withSpaceCheck(dataDir, run)
    return true
  } catch (thrown) {
    if (isOutOfSpace(thrown)) return false
    throw thrown
  }
}

/** SQLITE_FULL and SQLITE_IOERR_WRITE. */
const [sqliteFull, sqliteWriteFailed] = [13, 778]

const sqliteCodeOf = (thrown: unknown): unknown => (thrown as { readonly errcode?: unknown }).errcode

const isOutOfSpace = (thrown: unknown): boolean =>
  sqliteCodeOf(thrown) === sqliteFull || isQuotaExceeded(thrown) || (thrown as NodeJS.ErrnoException).code === "ENOSPC"

/** The probe writes 16 chunks of 1 MiB, as much as a large write to the log. */
const probeChunkBytes = 1_048_576
const probeChunks = 16

/** Throws if the disk is out of space. */
const probe = (dataDir: string): void => {
  try {
    fill(join(dataDir, "log.sqlite.room"))
  } catch (thrown) {
    if (isOutOfSpace(thrown)) throw thrown
  }
}

const fill = (path: string): void => {
  const file = openSync(path, "w", 0o600)
  try {
    // An unlinked file is deleted when it is closed, even if this process is killed.
    rmSync(path)
    const chunk = randomChunk()
    for (let at = 0; at < probeChunks * probeChunkBytes;) at += writeSync(file, chunk, 0, probeChunkBytes, at)
  } finally {
    closeSync(file)
  }
}

/** Returns pseudorandom bytes for the disk space probe. Zeros would always fit on a compressing file system. */
const randomChunk = (): Uint8Array => {
  let state = 1
  return new Uint8Array(probeChunkBytes).map(() => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0
    return state >>> 24
  })
}
