/**
 * The sync that makes a commit durable: it syncs the write-ahead log after SQLite has written the whole commit.
 *
 * SQLite itself would use `fsync`. On a file system with a journal that takes twice as long, because it also writes
 * the time of the change; `fdatasync` omits only what is not needed to read the file. SQLite still does the syncs
 * around a checkpoint, and that of a new log's header.
 */
import { Effect } from "effect"
import { closeSync, fdatasync, fdatasyncSync, openSync } from "node:fs"
import type { LogStoreError } from "../LogStore.ts"
import { failure } from "./LogErrors.ts"
import * as LogFile from "./LogFile.ts"

/** Every failure is a `LogStoreError` with the reason `io`: the content of the disk is unknown from then on. */
export interface WalSync {
  /** Syncs in this thread, which is the quickest way for a single short write. */
  readonly sync: Effect.Effect<void, LogStoreError>
  /** Syncs in another thread. All that ask during a sync share the next one. */
  readonly syncInBackground: Effect.Effect<void, LogStoreError>
  readonly close: () => void
}

/** The database must be open: while it is, the file stays the same. */
export const open = (dataDir: string): WalSync => {
  const file = openSync(`${LogFile.pathIn(dataDir)}-wal`, "r+")
  const waiting: Array<(outcome: Effect.Effect<void, LogStoreError>) => void> = []
  let isSyncing = false
  // The system reports a failure only once. A later sync would succeed, although data is lost.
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
  // The file may be closed only after the sync.
  const syncInBackground = Effect.uninterruptible(Effect.callback<void, LogStoreError>((resume) => {
    waiting.push(resume)
    if (!isSyncing) syncNext()
  }))
  const sync = Effect.suspend(() => {
    if (isSyncing) return syncInBackground
    try {
      fdatasyncSync(file)
      return Effect.void
    } catch (thrown) {
      return fail(thrown)
    }
  })
  const unlessFailed = (effect: Effect.Effect<void, LogStoreError>) => Effect.suspend(() => failed ?? effect)
  return { sync: unlessFailed(sync), syncInBackground: unlessFailed(syncInBackground), close: () => closeSync(file) }
}
