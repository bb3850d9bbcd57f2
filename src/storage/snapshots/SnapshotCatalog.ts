/**
 * Tracks the complete snapshots: the latest one, and older ones that are still being read.
 *
 * A file gets its final name only after it has been synced, so a file with such a name is complete and durable. Older
 * files are then unlinked, and stay readable through their open handles.
 */
import { Clock, Effect, Semaphore } from "effect"
import { corruptionAdvice } from "../log/LogErrors.ts"
import type { StoredSnapshot } from "../SnapshotStore.ts"
import type { DiskFile, SnapshotDisk } from "./Disk.ts"
import { corruptFile, failure } from "./SnapshotErrors.ts"
import { readHeader, type Source } from "./SnapshotFile.ts"

/** How long an older snapshot stays open after its last read: longer than any pause in a transfer. */
const retentionNanos = 60_000_000_000n

/** Returns a snapshot's file name: the index, which orders the files, and the checksum of the contents. */
export const nameOf = ({ checksum, snapshot }: StoredSnapshot): string => `${snapshot.index}-${checksum}.snapshot`

const readName = (
  name: string
): { readonly name: string; readonly index: number; readonly checksum: string } | null => {
  const [, index, checksum] = /^(\d+)-([0-9a-f]{64})\.snapshot$/.exec(name) ?? []
  return index === undefined || checksum === undefined ? null : { name, index: Number(index), checksum }
}

export interface OpenSnapshot {
  readonly stored: StoredSnapshot
  readonly file: DiskFile
  /** When the snapshot was last read; null if it has never been read. */
  readAtNanos: bigint | null
}

export const sourceOf = (file: DiskFile): Source => ({ ...file, advice: corruptionAdvice })

/**
 * Opens the latest snapshot and deletes any older snapshots that a crash left behind.
 *
 * The directory is synced first, because a killed process may have renamed the latest snapshot without a sync. The
 * rename must be durable before older files are deleted or the log is reset.
 */
export const open = Effect.fnUntraced(function*(disk: SnapshotDisk) {
  yield* disk.sync
  const found = (yield* disk.names).flatMap((name) => readName(name) ?? [])
  const newest = found.toSorted((a, b) => b.index - a.index)[0]
  let latest: OpenSnapshot | null = null
  if (newest !== undefined) {
    const file = yield* disk.open(newest.name)
    const header = Effect.andThen(file.sync, readHeader(sourceOf(file)))
    const { header: { snapshot } } = yield* Effect.onError(header, () => file.close)
    latest = { stored: { snapshot, bytes: file.bytes(), checksum: newest.checksum }, file, readAtNanos: null }
  }
  return yield* makeCatalog(disk, latest)
})

/** Durably deletes a replaced snapshot that the next start could otherwise choose. */
const removeIfSameIndex = (disk: SnapshotDisk, replaced: StoredSnapshot, stored: StoredSnapshot) =>
  replaced.snapshot.index === stored.snapshot.index && replaced.checksum !== stored.checksum
    ? Effect.andThen(disk.remove(nameOf(replaced)), disk.sync)
    : Effect.void

/**
 * Reads a byte range of a snapshot. Fails if the file is truncated; a short read would make the caller retry forever.
 */
const readExactly = Effect.fnUntraced(function*({ file, stored }: OpenSnapshot, offset: number, length: number) {
  const bytes = yield* file.read(offset, length)
  if (bytes.length >= Math.min(length, stored.bytes - offset)) return bytes
  const end = `it ends at byte ${offset + bytes.length}, but should have ${stored.bytes} bytes`
  return yield* corruptFile(sourceOf(file), end)
})

export type SnapshotCatalog = Effect.Success<ReturnType<typeof makeCatalog>>

const makeCatalog = Effect.fnUntraced(function*(disk: SnapshotDisk, found: OpenSnapshot | null) {
  const mutex = yield* Semaphore.make(1)
  let latest = found
  let older: ReadonlyArray<OpenSnapshot> = []
  // The latest comes first, because it may have replaced a corrupt file with the same checksum.
  const all = () => [...(latest === null ? [] : [latest]), ...older]

  const removeOlder = Effect.fnUntraced(function*() {
    const now = yield* Clock.monotonicTimeNanos
    const isRead = ({ readAtNanos }: OpenSnapshot) => readAtNanos !== null && now - readAtNanos < retentionNanos
    for (const entry of older) if (!isRead(entry)) yield* entry.file.close
    older = older.filter(isRead)
    const names = (yield* disk.names).filter((name) => readName(name) !== null)
    for (const name of names) if (latest === null || name !== nameOf(latest.stored)) yield* disk.remove(name)
  })
  // A file that cannot be deleted now is deleted next time. Until then it only takes up space.
  const prune = Effect.ignore(Effect.suspend(removeOlder))
  yield* prune

  const put = Effect.fnUntraced(function*(stored: StoredSnapshot, file: DiskFile, name: string) {
    if (latest !== null && latest.stored.snapshot.index > stored.snapshot.index) {
      yield* file.close
      yield* disk.remove(name)
      return latest.stored
    }
    yield* disk.rename(name, nameOf(stored))
    yield* disk.sync
    if (latest !== null) yield* removeIfSameIndex(disk, latest.stored, stored)
    if (latest !== null) older = [...older, latest]
    latest = { stored, file: { ...file, path: `${disk.path}/${nameOf(stored)}` }, readAtNanos: null }
    yield* prune
    return stored
  })

  const read = Effect.fnUntraced(function*(wanted: StoredSnapshot, offset: number, length: number) {
    const entry = all().find(({ stored }) => stored.checksum === wanted.checksum)
    if (entry === undefined) return yield* failure("gone", disk.path, nameOf(wanted))
    entry.readAtNanos = yield* Clock.monotonicTimeNanos
    return yield* readExactly(entry, offset, length)
  })

  const findMissing = Effect.gen(function*() {
    const name = latest === null ? null : nameOf(latest.stored)
    return name !== null && (yield* disk.isMissing(name)) ? `${disk.path}/${name}` : null
  })

  return {
    latest: () => latest,
    /** Renames a complete, synced file to become the latest snapshot, unless there is a newer one. */
    put: (stored: StoredSnapshot, file: DiskFile, name: string) => mutex.withPermit(put(stored, file, name)),
    removeOlder: mutex.withPermit(Effect.suspend(removeOlder)),
    // `put` may delete the latest file before it records the replacement.
    findMissing: mutex.withPermit(findMissing),
    read,
    close: Effect.suspend(() => Effect.forEach(all(), ({ file }) => file.close))
  }
})
