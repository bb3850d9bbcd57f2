/**
 * A node's durable Raft state: term, vote and log. The only guarantee is that a successful write survives a machine
 * crash. If data cannot be read back exactly, the store fails rather than guesses.
 */
import { Context, type Effect, Schema } from "effect"
import type { HardState } from "../raft/Action.ts"
import type { Entry, LogIndex, Position } from "../raft/Entry.ts"
import type { NodeId, StoreId } from "../raft/Membership.ts"
import type { PeerMark } from "./PeerMark.ts"

/** Everything that one turn writes. It is applied atomically, in the order of these fields. */
export interface LogWrite {
  readonly hardState: HardState | null
  /** Deletes the whole log, which then starts after this position because a snapshot has replaced it (§7). */
  readonly reset?: Position | null
  /** Consecutive entries. They replace all stored entries from the first one's index on. */
  readonly entries: ReadonlyArray<Entry>
  /** The log now starts after this entry. Earlier entries are deleted gradually, by this write and later ones. */
  readonly compactTo?: LogIndex | null
  /** High-water marks. Each replaces the previous mark of its store, and the latest `peerMarksMax` are kept. */
  readonly peers?: ReadonlyMap<StoreId, PeerMark>
}

/** The number of high-water marks that a store keeps: far more than the stores of a cluster over the years. */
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
    "io"
  ]),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export class LogStore extends Context.Service<LogStore, {
  readonly recovered: Recovered
  /**
   * One transaction and one sync. On success everything is durable; on failure none of it counts. Calls must not
   * overlap.
   *
   * A write that fails with `full` may be retried. After any other failure, every later write fails with `io`. A write
   * that violates the log's invariants, for example by leaving a gap or changing a vote, is a defect.
   */
  readonly write: (write: LogWrite) => Effect.Effect<void, LogStoreError>
  /**
   * Like `write`, but may succeed before the sync. It then returns a non-blocking effect that completes when this write
   * and all earlier ones are durable. Otherwise it returns null.
   */
  readonly begin: (write: LogWrite) => Effect.Effect<Effect.Effect<void, LogStoreError> | null, LogStoreError>
}>()("node/LogStore") {}
