/**
 * Stores a node's snapshots: the latest one, the one being written, and the one being received (§7).
 *
 * A snapshot exists completely and durably, or not at all. Corruption is reported when the data is read; the store
 * never guesses.
 */
import { Context, type Effect, Schema, type Stream } from "effect"
import { LogIndex } from "../raft/Entry.ts"
import { NodeId } from "../raft/Membership.ts"
import { Snapshot } from "../raft/SnapshotMetadata.ts"
import type { Scrub } from "./Scrub.ts"

export const StoredSnapshot = Schema.Struct({
  snapshot: Snapshot,
  /** The length of the file. */
  bytes: Schema.Natural,
  /** The SHA-256 of the whole file, in hex. */
  checksum: Schema.String.check(Schema.isPattern(/^[0-9a-f]{64}$/))
})
export type StoredSnapshot = typeof StoredSnapshot.Type

/** A snapshot cannot be read or stored. `message` includes the remedy. */
export class SnapshotStoreError extends Schema.TaggedError<SnapshotStoreError>()("SnapshotStoreError", {
  /** `gone` means that a newer snapshot has replaced the requested one. */
  reason: Schema.Literals(["not-writable", "full", "corrupt", "unsupported-version", "io", "gone"]),
  message: Schema.String,
  /** For `corrupt`, the message without its remedy, for a caller that has a different one. */
  problem: Schema.optional(Schema.String),
  cause: Schema.optional(Schema.Defect())
}) {}

/** A snapshot that is being received from another node. */
export interface IncomingSnapshot {
  /** The number of bytes received so far. The transfer continues from this offset. */
  readonly offset: () => number
  /** Appends the bytes at `offset`. Duplicate bytes and bytes after a gap are ignored. */
  readonly append: (offset: number, bytes: Uint8Array) => Effect.Effect<void, SnapshotStoreError>
  /** The snapshot's blocks, readable once all bytes have arrived. Reading verifies the file and then syncs it. */
  readonly blocks: Stream.Stream<Uint8Array, SnapshotStoreError>
  /** Verifies the snapshot and durably makes it the latest one. May be retried after `full`. */
  readonly adopt: Effect.Effect<void, SnapshotStoreError>
}

/** At the entry `index`, this node's state differed from the state on which the nodes in `majority` agreed. */
export const Divergence = Schema.Struct({ index: LogIndex, majority: Schema.Array(NodeId) })
export type Divergence = typeof Divergence.Type

/** Records that the stored snapshots cannot be trusted, because this node's state has diverged. */
export interface DivergenceStore {
  /** The divergence that was marked, and not cleared, when the store was opened. */
  readonly recovered: Divergence | null
  readonly mark: (divergence: Divergence) => Effect.Effect<void, SnapshotStoreError>
  /** Stores a state for diagnosis, replacing any earlier copy. First waits for a snapshot that is being written. */
  readonly keepCopy: (snapshot: Snapshot, blocks: Stream.Stream<Uint8Array>) => Effect.Effect<void, SnapshotStoreError>
  /** Durably removes the mark, and all snapshots except the latest one. */
  readonly clear: Effect.Effect<void, SnapshotStoreError>
}

export class SnapshotStore extends Context.Service<SnapshotStore, {
  /** The newest durable snapshot; null if there is none. */
  readonly latest: () => StoredSnapshot | null
  /**
   * Writes the blocks as the latest snapshot and deletes older snapshots. If a newer snapshot has arrived meanwhile,
   * that snapshot is kept and returned instead. Calls run one at a time. The caller may reuse a block's buffer once the
   * next block is pulled.
   */
  readonly write: <E>(
    snapshot: Snapshot,
    blocks: Stream.Stream<Uint8Array, E>
  ) => Effect.Effect<StoredSnapshot, SnapshotStoreError | E>
  /**
   * Streams the blocks of the latest snapshot. Each block's checksum is verified, and the file's checksum at the end.
   */
  readonly blocks: Stream.Stream<Uint8Array, SnapshotStoreError>
  /** Reads raw bytes of the file for another node. A snapshot stays readable while it is being read. */
  readonly read: (
    stored: StoredSnapshot,
    offset: number,
    length: number
  ) => Effect.Effect<Uint8Array, SnapshotStoreError>
  /** Verifies the latest snapshot on the disk. Writing another snapshot repairs the store, even at the same index. */
  readonly scrub: Scrub
  /** The path of the latest snapshot if another program has deleted that file, and otherwise null. */
  readonly findMissing: Effect.Effect<string | null>
  /** Starts receiving a snapshot, or resumes a partial transfer of the same file. Only one transfer runs at a time. */
  readonly receive: (stored: StoredSnapshot) => Effect.Effect<IncomingSnapshot, SnapshotStoreError>
  readonly divergence: DivergenceStore
}>()("node/SnapshotStore") {}
