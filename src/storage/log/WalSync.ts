/**
 * Makes a commit durable by calling `fdatasync` on the write-ahead log after SQLite has written it.
 *
 * SQLite's own sync uses `fsync`, which also writes the modification time and takes twice as long on a journaling file
 * system. `fdatasync` omits only metadata that is not needed to read the file. SQLite still performs the syncs around a
 * checkpoint and for the header of a new write-ahead log.
 */
import { Effect } from "effect"
import { closeSync, fdatasync, fdatasyncSync, openSync } from "node:fs"
import type { LogStoreError } from "../LogStore.ts"
import { failure } from "./LogErrors.ts"
import * as SqliteLogFile from "./SqliteLogFile.ts"

/** Syncs the write-ahead log. Every failure is reported as `io`, because the disk's contents are then unknown. */
export interface WalSync {
  /** Syncs on this thread, which is fastest for a single small write. */
  readonly sync: Effect.Effect<void, LogStoreError>
  /** Syncs on the thread pool. All callers that arrive during a sync share the following sync. */
  readonly syncInBackground: Effect.Effect<void, LogStoreError>
  readonly close: () => void
}

/** Opens the write-ahead log for syncing. The database must be open, so that the file cannot be replaced. */
export const open = (dataDir: string): WalSync => {
  const file = openSync(`${SqliteLogFile.pathIn(dataDir)}-wal`, "r+")
  const waiting: Array<(outcome: Effect.Effect<void, LogStoreError>) => void> = []
  let isSyncing = false
  // The kernel reports a failure only once. A later sync would succeed even though data was lost.
  let failed: Effect.Effect<never, LogStoreError> | undefined
  const fail = (thrown: unknown) =>
    failed = Effect.fail(failure("io", dataDir, thrown instanceof Error ? thrown.message : String(thrown), thrown))

  const syncNext = (): void => {
    const sharing = waiting.splice(0)
    isSyncing = sharing.length > 0
    if (!isSyncing) return
    fdatasync(file, (error) => {
      if (error !== null) sharing.push(...waiting.splice(0))
      const outcome = error === null ? Effect.void : fail(error)
      for (const resume of sharing) resume(outcome)
      syncNext()
    })
  }
  // Uninterruptible, because the file must not be closed during the sync.
  const syncInBackground = Effect.uninterruptible(Effect.callback<void, LogStoreError>((resume) => {
    waiting.push(resume)
    if (!isSyncing) syncNext()
  }))
  const sync = Effect.suspend(() => {
    if (failed !== undefined) return failed
    if (isSyncing) return syncInBackground
    try {
      fdatasyncSync(file)
      return Effect.void
    } catch (thrown) {
      return fail(thrown)
    }
  })
  return { sync, syncInBackground: Effect.suspend(() => failed ?? syncInBackground), close: () => closeSync(file) }
}
