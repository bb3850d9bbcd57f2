/**
 * Adds the minimum holds of newer data to a backup, so that a scheduled job that ran after the backup does not run
 * again.
 */
import { Effect, FileSystem, Stream } from "effect"
import * as SnapshotStoreMemory from "../../storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore } from "../../storage/SnapshotStore.ts"
import { partsOf } from "../LockStore.ts"
import { blocksOf, bytesOf } from "../snapshots/SnapshotStreams.ts"
import * as Backup from "./Backup.ts"

/** Returns the contents of a backup that restores like `file`, except that it also has the holds of `laterFiles`. */
export const withMinimumHolds = Effect.fnUntraced(function*(file: string, laterFiles: ReadonlyArray<string>) {
  const holds = yield* Effect.forEach(
    laterFiles,
    (later) => Effect.map(Backup.read(later), ({ table }) => table.minimumHolds())
  )
  if (holds.every(({ locks }) => locks.length === 0)) return yield* (yield* FileSystem.FileSystem).readFile(file)
  const { access, snapshot, table } = yield* Backup.read(file)
  // Frees the locks that no restore keeps, so that none is in the way of a hold. The delay of grants remains.
  table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false })
  for (const each of holds) table.adoptMinimumHolds(each)
  const store = yield* SnapshotStore
  const stored = yield* store.write(snapshot, blocksOf(table.snapshot(undefined, partsOf(access))))
  return Buffer.concat(yield* Stream.runCollect(bytesOf(store, stored)))
}, (effect) => Effect.provide(effect, SnapshotStoreMemory.layer()))
