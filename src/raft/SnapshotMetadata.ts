/**
 * The metadata of a snapshot, which holds the state after applying all entries up to `index` (§7, figure 13). The
 * metadata preserves everything that Raft needs from those entries after they are deleted.
 */
import { Schema } from "effect"
import { LogIndex, Term } from "./Entry.ts"
import { Membership } from "./Membership.ts"

export const Snapshot = Schema.Struct({
  /** The index and the term of the last entry that the snapshot covers. */
  index: LogIndex,
  term: Term,
  /** The replicated time of the last entry that the snapshot covers. */
  time: Schema.Natural,
  /** The index of the entry that holds the snapshot's membership, at or before `index`. */
  configIndex: LogIndex,
  membership: Membership
})
export type Snapshot = typeof Snapshot.Type
