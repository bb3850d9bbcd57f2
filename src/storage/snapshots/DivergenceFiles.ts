/**
 * The files of a node whose state differs from that of the majority: a marker, and a copy of the state for diagnosis.
 *
 * The stored snapshot may contain the diverged state, so the marker stays until that snapshot is durably gone. Older
 * releases ignore both files.
 */
import { Effect, Option, Schema } from "effect"
import { LogIndex } from "../../raft/Entry.ts"
import { Divergence, type SnapshotStoreError } from "../SnapshotStore.ts"
import type { DiskFile, SnapshotDisk } from "./Disk.ts"

export const markerName = "diverged"

/** The copy has the format of a snapshot, but no node ever loads it. */
export const copyName = "diverged.state"

const partName = "diverged.part"

const Marker = Schema.fromJsonString(Divergence)

/** A corrupt marker still marks the state as diverged. The next comparison identifies the majority again. */
const unreadable: Divergence = { index: LogIndex.make(0), majority: [] }

export const readMarker = Effect.fnUntraced(function*(disk: SnapshotDisk) {
  if (!(yield* disk.names).includes(markerName)) return null
  const file = yield* disk.open(markerName)
  const bytes = yield* Effect.ensuring(file.read(0, file.bytes()), file.close)
  return Option.getOrElse(Schema.decodeOption(Marker)(new TextDecoder().decode(bytes)), () => unreadable)
})

export const writeMarker = (disk: SnapshotDisk, divergence: Divergence): Effect.Effect<void, SnapshotStoreError> => {
  const bytes = new TextEncoder().encode(Schema.encodeSync(Marker)(divergence))
  return replace(disk, markerName, (file) => Effect.andThen(file.append(bytes), file.sync))
}

/**
 * Removes the marker, after making the deletion of the diverged snapshot durable. That snapshot may have the same index
 * as its replacement, and could otherwise be loaded at the next start.
 */
export const removeMarker = Effect.fnUntraced(function*(disk: SnapshotDisk) {
  // A crash may have left a partial copy.
  yield* disk.remove(partName)
  yield* disk.sync
  yield* disk.remove(markerName)
  yield* disk.sync
})

/** Atomically replaces a file. `write` must sync what it writes. */
export const replace = Effect.fnUntraced(function*(
  disk: SnapshotDisk,
  name: string,
  write: (file: DiskFile) => Effect.Effect<unknown, SnapshotStoreError>
) {
  yield* disk.remove(partName)
  const file = yield* disk.open(partName)
  yield* write(file).pipe(Effect.ensuring(file.close), Effect.tapError(() => Effect.ignore(disk.remove(partName))))
  yield* disk.rename(partName, name)
  yield* disk.sync
})
