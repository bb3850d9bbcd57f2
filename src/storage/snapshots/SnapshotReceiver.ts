/**
 * Receives a snapshot from another node into a temporary file, which survives an interrupted transfer and a restart.
 *
 * The file is named after the checksum of the complete snapshot, so data of another snapshot is never appended to it.
 * The snapshot is used only after the whole file is verified and synced. After corruption or an I/O error, the file is
 * deleted and fetched again.
 *
 * After a failed sync, a later sync of the same file succeeds without storing the lost data. A file is therefore copied
 * before it is resumed, unless all its syncs are known to have succeeded. An interrupted copy loses the rest.
 */
import { Effect, Schema, Semaphore, Stream } from "effect"
import { Snapshot } from "../../raft/SnapshotMetadata.ts"
import type { IncomingSnapshot, SnapshotStoreError, StoredSnapshot } from "../SnapshotStore.ts"
import { type DiskFile, makeAppend, type SnapshotDisk } from "./Disk.ts"
import type { SnapshotCatalog } from "./SnapshotCatalog.ts"
import { corruptFile, failure } from "./SnapshotErrors.ts"
import { readBlocks, readHeader, type Source } from "./SnapshotFile.ts"

const nameOf = ({ checksum }: StoredSnapshot): string => `${checksum}.part`

const isPart = (name: string): boolean => /^[0-9a-f]{64}\.part$/.test(name)

const advice = "It is discarded and requested again"

const isSame = Schema.toEquivalence(Snapshot)

const copyBytes = 1_048_576

/** Returns a function that starts or resumes a transfer, and deletes the partial files of all other snapshots. */
export const makeReceiver = (disk: SnapshotDisk, catalog: SnapshotCatalog) => {
  let previous: { readonly name: string; readonly haveSyncsSucceeded: () => boolean } | null = null
  return Effect.fnUntraced(function*(stored: StoredSnapshot) {
    const name = nameOf(stored)
    const isTrusted = previous?.name === name && previous.haveSyncsSucceeded()
    previous = null
    for (const other of yield* disk.names) if (isPart(other) && other !== name) yield* disk.remove(other)
    let file = yield* disk.open(name)
    if (file.bytes() > stored.bytes) file = yield* rewrite(disk, name, file, 0)
    else if (file.bytes() > 0 && !isTrusted) file = yield* rewrite(disk, name, file, file.bytes())
    const { haveSyncsSucceeded, sync } = trackSyncs(file)
    previous = { name, haveSyncsSucceeded }
    return yield* makeIncoming(disk, catalog, stored, { ...file, sync })
  })
}

/** Counts a sync from its start, because the failure of an interrupted sync is never reported. */
const trackSyncs = (file: DiskFile) => {
  let unconfirmed = 0
  const sync = Effect.gen(function*() {
    unconfirmed += 1
    yield* file.sync
    unconfirmed -= 1
  })
  return { sync, haveSyncsSucceeded: () => unconfirmed === 0 }
}

/** Replaces a file with a new one that has its first `length` bytes, and closes the old file. */
const rewrite = (disk: SnapshotDisk, name: string, old: DiskFile, length: number) =>
  disk.remove(name).pipe(
    Effect.andThen(disk.open(name)),
    Effect.tap((file) => Effect.onError(copy(old, file, length), () => file.close)),
    Effect.ensuring(old.close)
  )

const copy = Effect.fnUntraced(function*(from: DiskFile, to: DiskFile, length: number) {
  const append = makeAppend(to)
  for (let offset = 0; offset < length; offset += copyBytes) yield* append(yield* from.read(offset, copyBytes))
})

const makeIncoming = Effect.fnUntraced(function*(
  disk: SnapshotDisk,
  catalog: SnapshotCatalog,
  stored: StoredSnapshot,
  file: DiskFile
) {
  const mutex = yield* Semaphore.make(1)
  const append = makeAppend(file)
  const state = { isOpen: true, isVerified: false }
  const close = Effect.suspend(() => {
    if (!state.isOpen) return Effect.void
    state.isOpen = false
    return file.close
  })
  const expectOpen = Effect.suspend(() =>
    state.isOpen ? Effect.void : failure("gone", disk.path, `${nameOf(stored)}, which was being received,`)
  )
  const discard = Effect.andThen(close, Effect.ignore(disk.remove(nameOf(stored))))
  const discardIfLost = ({ reason }: SnapshotStoreError) =>
    reason === "corrupt" || reason === "io" ? discard : Effect.void
  const source: Source = { ...file, advice }

  const appendMissing = Effect.fnUntraced(function*(offset: number, bytes: Uint8Array) {
    yield* expectOpen
    const missing = bytes.subarray(file.bytes() - offset, stored.bytes - offset)
    if (offset <= file.bytes() && missing.length > 0) yield* append(missing)
  })
  // Sync here, where a failure costs only this transfer.
  const verified = Effect.map(file.sync, () => {
    state.isVerified = true
  })
  const blocks = Stream.unwrap(Effect.andThen(expectOpen, readOffered(source, stored))).pipe(
    Stream.concat(Stream.drain(Stream.fromEffect(verified))),
    Stream.tapError(discardIfLost)
  )
  const put = Effect.suspend(() => {
    // The catalog takes ownership of the open file.
    state.isOpen = false
    return Effect.tapError(catalog.put(stored, file, nameOf(stored)), (error) => {
      state.isOpen = true
      return discardIfLost(error)
    })
  })

  const receiving: IncomingSnapshot = {
    offset: () => file.bytes(),
    append: (offset, bytes) => Effect.tapError(mutex.withPermit(appendMissing(offset, bytes)), discardIfLost),
    blocks,
    adopt: Effect.gen(function*() {
      yield* expectOpen
      if (!state.isVerified) yield* Stream.runDrain(blocks)
      yield* put
    })
  }
  return { receiving, close }
})

/** Streams the blocks, after checking that the header matches the leader's offer. */
const readOffered = Effect.fnUntraced(function*(source: Source, stored: StoredSnapshot) {
  const { header } = yield* readHeader(source)
  if (isSame(header.snapshot, stored.snapshot)) return readBlocks(source, stored)
  return yield* corruptFile(source, "its header does not match the offer")
})
