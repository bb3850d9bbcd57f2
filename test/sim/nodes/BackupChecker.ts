/**
 * Checks the offline export and the restore on a disk as it was at some moment of a run. The production code needs real
 * files, so the check runs after the simulation.
 */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, FileSystem, Stream } from "effect"
import { SecureRandom } from "effect/crypto"
import { join } from "node:path"
import * as Backup from "../../../src/node/backup/Backup.ts"
import * as Export from "../../../src/node/backup/Export.ts"
import * as Restore from "../../../src/node/backup/Restore.ts"
import { fail } from "../../../src/sim/World.ts"
import * as LogStoreSqlite from "../../../src/storage/log/LogStoreSqlite.ts"
import { LogStore } from "../../../src/storage/LogStore.ts"
import type { DiskImage } from "./NodeDisk.ts"
import type { Oracle } from "./Oracle.ts"

export interface ExportedDisk extends DiskImage {
  /** The last committed entry that is on the disk. */
  readonly committedIndex: number
}

export const checkBackup = Effect.fnUntraced(
  function*(disk: ExportedDisk, oracle: Oracle) {
    const fs = yield* FileSystem.FileSystem
    const directory = yield* fs.makeTempDirectoryScoped({ prefix: "holdfast-sim-" })
    const [dataDir, file] = [join(directory, "old"), join(directory, "backup")]
    yield* writeDataDirectory(disk, dataDir)
    const { contents, nodeId } = yield* Export.fromDataDirectory(dataDir, directory)
    yield* Stream.run(contents, fs.sink(file))
    const backup = yield* Backup.read(file)
    const options = { nodeId, raft: "127.0.0.1:9081", tokensAbove: 0, grantNow: false, forgetKeys: false }
    const restored = yield* Restore.restore(backup, { ...options, dataDir: join(directory, "new") })
    const { lastToken, ttlMillisMax } = oracle.summaryAt(disk.committedIndex)
    if (backup.snapshot.index < disk.committedIndex || restored.tokensBefore < lastToken) {
      fail(`backups: the export of ${nodeId} lacks committed entries up to ${disk.committedIndex}`)
    }
    if (restored.tokensFrom < oracle.summaryAt(oracle.length).lastToken) fail("backups: a restore repeats tokens")
    if (restored.grantsAfterMillis < ttlMillisMax) fail(`backups: a restore ignores a lease of ${ttlMillisMax} ms`)
  },
  Effect.scoped,
  Effect.provide([NodeFileSystem.layer, SecureRandom.layerWebCrypto]),
  Effect.orDie
)

const writeDataDirectory = Effect.fnUntraced(function*({ log, snapshots }: DiskImage, dataDir: string) {
  const fs = yield* FileSystem.FileSystem
  const { entries, hardState, nodeId, start } = log
  yield* Effect.provide(
    Effect.flatMap(LogStore, ({ write }) => write({ hardState, reset: start.index > 0 ? start : null, entries })),
    LogStoreSqlite.layer({ dataDir, nodeId })
  )
  yield* fs.makeDirectory(join(dataDir, "snapshots"))
  for (const [name, bytes] of snapshots) yield* fs.writeFile(join(dataDir, "snapshots", name), bytes)
})
