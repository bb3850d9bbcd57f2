/**
 * The operation with which a running node rereads a store from the disk and verifies it.
 */
import { type Effect, Schema } from "effect"

export interface Scrubbed {
  /** Describes the first corrupt or unreadable data; null if the store is intact. */
  readonly corruption: string | null
  /** False if the file system has no direct reads. The page cache can then hide corruption. */
  readonly bypassedCache: boolean
}

/** A scrub could not run, for example for lack of file descriptors. Nothing is known about the data. */
export class ScrubFailed extends Schema.TaggedError<ScrubFailed>()("ScrubFailed", { message: Schema.String }) {}

/** Scrubs a store without blocking its writes. `pause` runs after each megabyte, and so limits the rate. */
export type Scrub = (pause: Effect.Effect<void>) => Effect.Effect<Scrubbed, ScrubFailed>

export const intact: Scrubbed = { corruption: null, bypassedCache: true }
