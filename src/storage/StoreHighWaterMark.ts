/**
 * The high-water mark of a node's log store: the highest boot count and log index observed for that store. Marks are
 * persisted with the log and exchanged between nodes. `StaleStoreDetector.ts` uses them to detect a data directory that
 * was replaced by an older copy.
 */
import { Schema } from "effect"
import { LogIndex } from "../raft/Entry.ts"

export const PeerMark = Schema.Struct({
  /** How many times the store had been opened. */
  boots: Schema.Natural,
  /**
   * The index of the last committed entry that the store has acknowledged. No leader can remove a committed entry, so
   * the store must still have it.
   */
  matchIndex: LogIndex
})
export type PeerMark = typeof PeerMark.Type
