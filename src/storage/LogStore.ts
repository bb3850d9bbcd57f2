/**
 * A node's durable Raft state: term, vote and log. The only guarantee is that a successful write survives a machine
 * crash. If data cannot be read back exactly, the store fails rather than guesses.
 */
import { Context, type Effect, Schema } from "effect"
import type { HardState } from "../raft/Action.ts"
import type { Entry, LogIndex, Position } from "../raft/Entry.ts"
import type { NodeId, StoreId } from "../raft/Membership.ts"
import type { Scrub } from "./Scrub.ts"
import type { PeerMark } from "./StoreHighWaterMark.ts"

/** A batch of changes to the log store. The batch is applied atomically, in the order of these fields. */
export interface LogWrite {
  readonly hardState: HardState | null
  /** Deletes the whole log, which then starts after this position because a snapshot has replaced it (§7). */
  readonly reset?: Position | null
  /** Consecutive entries to store. They replace all stored entries at or after the first entry's index. */
  readonly entries: ReadonlyArray<Entry>
  /** Compacts the log up to this index. The compacted entries are deleted gradually, by this and later writes. */
  readonly compactTo?: LogIndex | null
  /** High-water marks to save, by store ID. Only the `peerMarksMax` most recently updated marks are kept. */
  readonly peers?: ReadonlyMap<StoreId, PeerMark>
  /**
   * Repairs a corrupt store: stores the write in new files, which replace the old files atomically. The write must have
   * the whole state, including `reset` and all high-water marks. The store keeps its ID and its boot count.
   */
  readonly isRewrite?: boolean
}

/** The maximum number of high-water marks kept. A cluster sees far fewer data directories, even over years. */
export const peerMarksMax = 64

/** The contents of the store when it was opened. */
export interface Recovered {
  readonly nodeId: NodeId
  readonly storeId: StoreId
  readonly hardState: HardState
  /** The position before the first entry; index 0 unless the log was compacted. */
  readonly start: Position
  readonly entries: ReadonlyArray<Entry>
  /** How many times this store has been opened and written to, including this time. */
  readonly boots: number
  readonly peers: ReadonlyMap<StoreId, PeerMark>
}

/** The store cannot be opened or written. `message` includes the remedy. */
export class LogStoreError extends Schema.TaggedError<LogStoreError>()("LogStoreError", {
  reason: Schema.Literals([
    "in-use",
    "not-writable",
    "full",
    "corrupt",
    "wrong-node",
    "unsupported-version",
    "unfinished",
    "not-rewritten",
    "io"
  ]),
  message: Schema.String,
  /** For `corrupt`, the message without its remedy, for a caller that has a different one. */
  problem: Schema.optional(Schema.String),
  /** The cause as a phrase, without the data directory and the remedy. */
  detail: Schema.optional(Schema.String),
  cause: Schema.optional(Schema.Defect())
}) {}

/** Whether a store accepts further writes after this failure. */
export const isRecoverable = (reason: LogStoreError["reason"] | undefined): boolean =>
  reason === "full" || reason === "corrupt" || reason === "not-rewritten"

/** A file of the open store that another program has deleted or replaced. */
export interface LostFile {
  readonly isReplaced: boolean
  readonly message: string
}

export class LogStore extends Context.Service<LogStore, {
  readonly recovered: Recovered
  /**
   * Applies a write with one transaction and one sync. On success the whole write is durable; on failure the caller
   * must treat the write as not made. The write never blocks the thread. Calls must not overlap.
   *
   * A write that fails with `full` may be retried, and one that fails with `corrupt` may be followed by a rewrite. A
   * rewrite that fails with `not-rewritten` has left the store as it was. After any other failure, every later write
   * fails with `io`. A write that violates the log's invariants, for example by leaving a gap, is a defect.
   */
  readonly write: (write: LogWrite) => Effect.Effect<void, LogStoreError>
  /** A rewrite makes a running scrub fail. */
  readonly scrub: Scrub
  /** After the loss of a file, writes succeed but are not durable until a rewrite. Absent in a store without files. */
  readonly findLostFile?: Effect.Effect<LostFile | null>
}>()("node/LogStore") {}
