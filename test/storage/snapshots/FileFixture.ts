/**
 * A fixture with one data directory per test and a file system that fails on demand.
 */
import { vi } from "@effect/vitest"
import { Context, Effect, Layer, type Scope } from "effect"
import { readdirSync, truncateSync } from "node:fs"
import { type FileHandle, open } from "node:fs/promises"
import { join } from "node:path"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import * as SnapshotStoreFile from "../../../src/storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore, type SnapshotStoreError } from "../../../src/storage/SnapshotStore.ts"
import type { Fixture } from "../../support/contract/snapshotstore/Fixture.ts"
import { tempDir } from "../../support/TempDir.ts"
import { flip } from "../log/Damage.ts"

export interface FileFixture extends Fixture {
  /** The directory that holds the snapshot files. */
  readonly directory: string
}

export const openFiles = (
  dataDir: string
): Effect.Effect<SnapshotStore["Service"], SnapshotStoreError, Scope.Scope> =>
  SnapshotStoreFile.layer({ dataDir }).pipe(
    Layer.provide(Layer.orDie(LogStoreMemory.layer({ nodeId: NodeId.make("n1") }))),
    Layer.build,
    Effect.map(Context.get(SnapshotStore))
  )

export const fileFixture: Effect.Effect<FileFixture, never, Scope.Scope> = Effect.gen(function*() {
  const dataDir = yield* tempDir
  const directory = join(dataDir, "snapshots")
  yield* Effect.addFinalizer(() => Effect.sync(() => vi.restoreAllMocks()))
  return {
    directory,
    open: openFiles(dataDir),
    fail,
    names: Effect.sync(() => readdirSync(directory)),
    cut: (name, bytes) => Effect.sync(() => truncateSync(join(directory, name), bytes)),
    flip: (name, at) => Effect.sync(() => flip(join(directory, name), at))
  }
})

const codes = { full: "ENOSPC", io: "EIO" }

/** Makes every write and sync fail with the error that Node would report. */
const fail = (reason: "full" | "io" | null) =>
  Effect.promise(async () => {
    vi.restoreAllMocks()
    if (reason === null) return
    const handle = await open("/dev/null")
    const methods = Object.getPrototypeOf(handle) as Pick<FileHandle, "sync" | "write">
    await handle.close()
    const error = Object.assign(new Error(`${codes[reason]}: on demand`), { code: codes[reason], syscall: "fsync" })
    for (const name of ["sync", "write"] as const) vi.spyOn(methods, name).mockRejectedValue(error)
  })
