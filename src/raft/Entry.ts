/**
 * The parts of the replicated log: terms, indexes and entries.
 *
 * An entry never changes once it is appended. The payload is a no-op that starts a term, a membership, or state machine
 * commands, which are opaque to Raft.
 */
import { Schema } from "effect"
import { Membership } from "./Membership.ts"

/** A period with at most one leader (§5.1). 0 is the time before the first election. */
export const Term = Schema.Natural.pipe(Schema.brand("raft/Term"))
export type Term = typeof Term.Type

/** The position of an entry. The first entry has index 1. */
export const LogIndex = Schema.Natural.pipe(Schema.brand("raft/LogIndex"))
export type LogIndex = typeof LogIndex.Type

/** A faster `LogIndex.make`: the same check in a tenth of the time. Each message needs several indexes. */
export const logIndex = (index: number): LogIndex => {
  if (!Number.isSafeInteger(index) || index < 0) throw new Error(`${index} is not a valid log index`)
  return index as LogIndex
}

export const Payload = Schema.TaggedUnion({
  /** The first entry of a leader's term, which allows entries of earlier terms to commit (§5.4.2, §8). */
  Noop: {},
  /** The complete membership that takes effect with this entry. */
  Config: { membership: Membership },
  /** A batch of the state machine's commands, encoded once by the leader. */
  Command: { bytes: Schema.Uint8Array }
})
export type Payload = typeof Payload.Type

export const Entry = Schema.Struct({
  index: LogIndex,
  term: Term,
  /** The replicated clock in milliseconds, set by the leader. It never decreases along the log. */
  time: Schema.Natural,
  payload: Payload
})
export type Entry = typeof Entry.Type

/** The position of an entry, or of the last compacted entry (§7). */
export type Position = Pick<Entry, "index" | "term" | "time">

/** Returns the approximate size of an entry, for limiting the size of messages and batches. */
export const entryBytes = (entry: Entry): number =>
  entryOverheadBytes + (entry.payload._tag === "Command" ? entry.payload.bytes.length : 0)

const entryOverheadBytes = 64
