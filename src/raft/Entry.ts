/**
 * The parts of the replicated log: terms, indexes and entries.
 *
 * An entry never changes once it is appended. Its payload is either Raft's own (the opening entry of a term, a
 * membership) or bytes of the state machine, which Raft never reads.
 */
import { Schema } from "effect"
import { Membership } from "./Membership.ts"

/** A period with at most one leader (§5.1). 0 is the time before the first election. */
export const Term = Schema.Natural.pipe(Schema.brand("raft/Term"))
export type Term = typeof Term.Type

/** The position of an entry. The first entry has index 1. */
export const LogIndex = Schema.Natural.pipe(Schema.brand("raft/LogIndex"))
export type LogIndex = typeof LogIndex.Type

/** Makes the same check as `LogIndex.make` in a tenth of the time: the core makes several indexes for each message. */
export const logIndex = (index: number): LogIndex => {
  if (!Number.isSafeInteger(index) || index < 0) throw new Error(`${index} is not a valid log index`)
  return index as LogIndex
}

export const Payload = Schema.TaggedUnion({
  /** Opens a leader's term, so that entries of earlier terms can commit (§5.4.2, §8). */
  Noop: {},
  /** The membership from this entry on, as a whole, not as a change. */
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

/** The approximate size of an entry in a message or a batch, good enough to bound both. */
export const entryBytes = (entry: Entry): number =>
  entryOverheadBytes + (entry.payload._tag === "Command" ? entry.payload.bytes.length : 0)

const entryOverheadBytes = 64
