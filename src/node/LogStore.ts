/**
 * The node's durable memory: term, vote and log. A write that succeeds survives a crash of the machine; that is the
 * only promise. If data cannot be read back exactly, the store never guesses.
 */
import { Context, type Effect, Schema } from "effect"
import type { HardState } from "../raft/Action.ts"
import type { Entry, LogIndex, Position } from "../raft/Entry.ts"
import type { NodeId, StoreId } from "../raft/Membership.ts"
import type { PeerMark } from "./peers/PeerMark.ts"

/** What one turn of the node writes. All of it becomes durable together, or none. It is applied in this order. */
export interface LogWrite {
  readonly hardState: HardState | null
  /** Deletes the whole log. From now on it starts after this place, because a snapshot has replaced it (§7). */
  readonly reset?: Position | null
  /** Consecutive entries. They replace all stored ones from the first one's index on. */
  readonly entries: ReadonlyArray<Entry>
  /**
   * From now on the log starts after this entry. The earlier ones are deleted little by little, by this write and
   * later ones.
   */
  readonly compactTo?: LogIndex | null
  /**
   * How far the stores of other nodes have come. Each mark replaces the earlier one of the same store. The 64 latest
   * are kept.
   */
  readonly peers?: ReadonlyMap<StoreId, PeerMark>
}

/** The number of high-water marks that a store keeps: far more than the stores of a cluster over the years. */
export const peerMarksMax = 64

/** The content of the store when it was opened. */
export interface Recovered {
  readonly nodeId: NodeId
  readonly storeId: StoreId
  readonly hardState: HardState
  /** The place before the first entry; 0 unless the log was compacted. */
  readonly start: Position
  readonly entries: ReadonlyArray<Entry>
  /** How often this store was opened and written, including this time. */
  readonly boots: number
  readonly peers: ReadonlyMap<StoreId, PeerMark>
}

/** Why a store cannot be used or written. `message` says what to do. */
export class LogStoreError extends Schema.TaggedError<LogStoreError>()("LogStoreError", {
  reason: Schema.Literals([
    "in-use",
    "not-writable",
    "full",
    "corrupt",
    "wrong-node",
    "unsupported-version",
    "unfinished",
    "io"
  ]),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export class LogStore extends Context.Service<LogStore, {
  readonly recovered: Recovered
  /**
   * One transaction and one sync. If it succeeds, everything is on disk; if it fails, nothing of it counts. Only one
   * at a time.
   *
   * After the failure `full` you may try again. After any other failure, every later write fails with `io`. A write
   * that breaks a rule of the log, such as one that leaves a gap or changes a vote, is a defect.
   */
  readonly write: (write: LogWrite) => Effect.Effect<void, LogStoreError>
  /**
   * As `write`, but it may succeed before the sync. Then it returns an effect that ends when this write and all earlier
   * ones are on the disk, and that leaves the thread to other work meanwhile. Otherwise it returns null.
   */
  readonly begin: (write: LogWrite) => Effect.Effect<Effect.Effect<void, LogStoreError> | null, LogStoreError>
}>()("node/LogStore") {}
