/**
 * Reads a backup without a running node. A backup is a snapshot file; it is verified block by block and as a whole, and
 * its lock table is loaded.
 */
import { Effect, Schema, Stream } from "effect"
import { createHash } from "node:crypto"
import type { AccessTable } from "../../access/AccessTable.ts"
import { type LockTable, restoreLockTable } from "../../lock/LockTable.ts"
import { MalformedSnapshot } from "../../lock/snapshot/MalformedSnapshot.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import { readBlocks, readHeader, type Source } from "../../storage/snapshots/SnapshotFile.ts"
import * as SnapshotStoreFile from "../../storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStoreError } from "../../storage/SnapshotStore.ts"
import { accessIn } from "../LockStore.ts"

/** The backup cannot be used. `message` includes the remedy. */
export class BackupRefused extends Schema.TaggedError<BackupRefused>()("BackupRefused", { message: Schema.String }) {}

export interface Backup {
  readonly path: string
  readonly bytes: number
  readonly snapshot: Snapshot
  /** The release that wrote the backup. */
  readonly release: string
  readonly table: LockTable
  /** The accounts and their permissions. */
  readonly access: AccessTable
}

const advice = "Use another backup"

export const read = Effect.fnUntraced(function*(path: string) {
  const source = yield* open(path)
  yield* rejectCompressed(source)
  const { header: { release, snapshot } } = yield* readHeader(source)
  return { path, bytes: source.bytes(), snapshot, release, ...(yield* readTables(source)) } satisfies Backup
}, Effect.scoped)

/** The magic numbers of compressed files, in hex, and the commands that decompress them. */
const decompressors = {
  "1f8b": "gunzip",
  "28b52ffd": "unzstd",
  "425a68": "bunzip2",
  "504b0304": "unzip",
  "fd377a58": "unxz"
}

const rejectCompressed = Effect.fnUntraced(function*({ path, read }: Source) {
  const start = Buffer.from(yield* read(0, 4)).toString("hex")
  const [, tool] = Object.entries(decompressors).find(([magic]) => start.startsWith(magic)) ?? []
  if (tool === undefined) return
  return yield* new BackupRefused({
    message: `The backup ${path} is compressed: unpack it first with \`${tool}\`.`
  })
})

/** Verifies a newly written file without loading its state. */
export const verify = Effect.fnUntraced(function*(path: string) {
  const source = yield* open(path, "Save it again")
  const { header: { snapshot } } = yield* readHeader(source)
  yield* Stream.runDrain(readBlocks(source))
  return { snapshot, bytes: source.bytes() }
}, Effect.scoped)

/**
 * Opens a backup for reading. Replaces the snapshot store's error message, whose advice to make the file writable does
 * not apply to a backup.
 */
const open = (path: string, corruptionAdvice = advice) =>
  Effect.acquireRelease(SnapshotStoreFile.openToRead(path), ({ close }) => close).pipe(
    Effect.map((file): Source => ({
      ...file,
      read: (offset, length) => Effect.mapError(file.read(offset, length), unreadable),
      advice: corruptionAdvice
    })),
    Effect.mapError(unreadable)
  )

const unreadable = (error: SnapshotStoreError): SnapshotStoreError => {
  const { cause, reason } = error
  return reason === "not-writable" && cause instanceof Error
    ? new SnapshotStoreError({ reason, message: `The backup cannot be read: ${cause.message}.`, cause })
    : error
}

/** The SHA-256 of the whole file, in hex, as `sha256sum` prints it. */
export const sha256 = Effect.fnUntraced(function*(path: string) {
  const file = yield* open(path)
  const hash = createHash("sha256")
  for (let offset = 0; offset < file.bytes(); offset += readBytes) hash.update(yield* file.read(offset, readBytes))
  return hash.digest("hex")
}, Effect.scoped)

const readBytes = 1_048_576

const readTables = Effect.fnUntraced(function*(source: Source) {
  const { add, finish, parts } = restoreLockTable()
  yield* Stream.runForEach(readBlocks(source), (block) => attempt(source.path, () => add(block)))
  return yield* attempt(source.path, () => ({ table: finish(), access: accessIn(parts()) }))
})

/** Runs one step of loading a backup. A backup with valid checksums can still come from a newer release. */
const attempt = <A>(path: string, run: () => A): Effect.Effect<A, BackupRefused> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(run())
    } catch (thrown) {
      return thrown instanceof MalformedSnapshot || thrown instanceof RangeError
        ? Effect.fail(
          new BackupRefused({ message: `The backup ${path} cannot be used: ${thrown.message}. ${advice}.` })
        )
        : Effect.die(thrown)
    }
  })
