/**
 * Implements `SnapshotStore` on any `SnapshotDisk`, on files or in memory.
 *
 * A snapshot is written to a temporary file, synced, and then renamed. A failure before the rename leaves nothing
 * behind.
 */
import { Effect, Semaphore, Stream } from "effect"
import { version as release } from "../../config/ReleaseVersion.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import { intact, type Scrubbed, ScrubFailed } from "../Scrub.ts"
import type { SnapshotStore, SnapshotStoreError, StoredSnapshot } from "../SnapshotStore.ts"
import { type DiskFile, makeAppend, type SnapshotDisk } from "./Disk.ts"
import { copyName, readMarker, removeMarker, replace, writeMarker } from "./DivergenceFiles.ts"
import * as SnapshotCatalog from "./SnapshotCatalog.ts"
import { makeEncoder, readBlocks } from "./SnapshotFile.ts"
import { makeReceiver } from "./SnapshotReceiver.ts"

/** Opens the store until the scope closes. */
export const open = Effect.fnUntraced(function*(disk: SnapshotDisk) {
  yield* disk.remove(partName)
  const catalog = yield* Effect.acquireRelease(SnapshotCatalog.open(disk), ({ close }) => close)
  const [writing, receiving] = [yield* Semaphore.make(1), yield* Semaphore.make(1)]
  const receive = makeReceiver(disk, catalog)
  let closeReceiving: Effect.Effect<void> = Effect.void
  yield* Effect.addFinalizer(() => closeReceiving)
  const store: SnapshotStore["Service"] = {
    latest: () => catalog.latest()?.stored ?? null,
    write: (snapshot, blocks) => writing.withPermit(write(disk, catalog, snapshot, blocks)),
    blocks: Stream.suspend(() => {
      const latest = catalog.latest()
      if (latest === null) return Stream.empty
      const { file, stored } = latest
      const read = (offset: number, length: number) => catalog.read(stored, offset, length)
      return readBlocks({ ...SnapshotCatalog.sourceOf(file), read }, stored)
    }),
    read: catalog.read,
    scrub: (pause) => scrub(disk, catalog, pause),
    findMissing: catalog.findMissing,
    receive: (stored) =>
      receiving.withPermit(Effect.gen(function*() {
        yield* closeReceiving
        const begun = yield* receive(stored)
        closeReceiving = begun.close
        return begun.receiving
      })),
    divergence: {
      recovered: yield* readMarker(disk),
      mark: (divergence) => writeMarker(disk, divergence),
      keepCopy: (snapshot, blocks) =>
        writing.withPermit(replace(disk, copyName, (file) => encode(file, snapshot, blocks))),
      clear: Effect.andThen(catalog.removeOlder, removeMarker(disk))
    }
  }
  return store
})

const scrub = Effect.fnUntraced(function*(
  disk: SnapshotDisk,
  catalog: SnapshotCatalog.SnapshotCatalog,
  pause: Effect.Effect<void>
) {
  const latest = catalog.latest()
  if (latest === null) return intact
  const { file: { path }, stored } = latest
  const { bypassesCache, read } = yield* disk.openStored(SnapshotCatalog.nameOf(stored), pause)
  const corruption = yield* Stream.runDrain(readBlocks({ path, read, bytes: () => stored.bytes, advice }, stored)).pipe(
    Effect.andThen(read(stored.bytes, 1)),
    Effect.map(({ length }) => length === 0 ? null : `${path} has trailing data after byte ${stored.bytes}`),
    Effect.catch(({ message, reason }) =>
      reason === "not-writable" ? Effect.fail(new ScrubFailed({ message })) : Effect.succeed(message)
    )
  )
  // A newer snapshot deletes the file.
  const scrubbed: Scrubbed = {
    corruption: catalog.latest() === latest ? corruption : null,
    bypassedCache: bypassesCache()
  }
  return scrubbed
}, Effect.scoped)

const advice = "Check the disk"

/** The name of the file being written. After a crash its contents are discarded. */
export const partName = "writing.part"

const write = Effect.fnUntraced(function*<E>(
  disk: SnapshotDisk,
  catalog: SnapshotCatalog.SnapshotCatalog,
  snapshot: Snapshot,
  blocks: Stream.Stream<Uint8Array, E>
): Effect.fn.Return<StoredSnapshot, SnapshotStoreError | E> {
  yield* disk.remove(partName)
  const file = yield* disk.open(partName)
  const discard = Effect.andThen(file.close, Effect.ignore(disk.remove(partName)))
  return yield* Effect.onExit(
    Effect.flatMap(encode(file, snapshot, blocks), (stored) => catalog.put(stored, file, partName)),
    (exit) => exit._tag === "Success" ? Effect.void : discard
  )
})

/** Writes and syncs the whole file, and returns its metadata. */
const encode = Effect.fnUntraced(function*<E>(
  file: DiskFile,
  snapshot: Snapshot,
  blocks: Stream.Stream<Uint8Array, E>
) {
  const encoder = makeEncoder()
  const append = makeAppend(file)
  yield* append(encoder.header({ snapshot, release }))
  yield* Stream.runForEach(blocks, (block) => append(encoder.block(block)))
  yield* append(encoder.end())
  yield* file.sync
  return { snapshot, bytes: file.bytes(), checksum: encoder.checksum() }
})
