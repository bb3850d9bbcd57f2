/**
 * One watcher's cursor in the node's event log. The cursor advances until the watcher falls behind or the node stops.
 *
 * No event is dropped silently: missing events are reported as a gap. If the cursor is ahead of this node's log, the
 * watcher waits. An idle watcher periodically receives its current position.
 */
import type { WatchEvent } from "../../api/Events.ts"
import { compare, type EventLog, type Position } from "../../node/EventLog.ts"
import type { BatchReader, View } from "./BatchReader.ts"
import { type Batch, batchOf, idOf } from "./EventBatch.ts"

export type Log = Pick<EventLog, "read" | "end" | "listen" | "isSuspended">

export interface Watcher {
  /** Returns the watcher's current event filter, which changes with its permissions. */
  readonly view: () => View
  /**
   * The watcher's lifecycle state. The states `new` and `resuming` both mean that no event has been read yet. In
   * `resuming`, the client supplied an event ID to resume from.
   */
  phase: "new" | "resuming" | "following" | "ended"
  position: Position
  readonly isResumed: boolean
  /** When the watcher requested its next batch, in milliseconds of the monotonic clock. */
  requestedAt: number
}

/** The longest time between messages to an idle watcher. Well below the idle timeouts of common proxies. */
const idleMillisMax = 15_000

/**
 * How long a watcher that is ahead of this node waits for the node to catch up. Far longer than normal follower lag.
 */
const aheadMillisMax = 5_000

export const makeWatcher = (log: Log, view: () => View, after: Position | undefined): Watcher => ({
  view,
  phase: "new",
  position: after ?? log.end,
  isResumed: after !== undefined,
  requestedAt: 0
})

/** Returns the time at which the watcher must be sent a batch even if there are no new events. */
export const deadlineOf = ({ position, requestedAt }: Watcher, log: Log): number =>
  requestedAt + (compare(position, log.end) > 0 ? aheadMillisMax : idleMillisMax)

/** Returns a watcher's first batch, which reports its starting position. */
export const firstBatch = (watcher: Watcher): Batch => {
  watcher.phase = watcher.isResumed ? "resuming" : "following"
  return batchOf(at(watcher.position))
}

/** Returns the next batch, if there is one, and advances the watcher past it. */
export const nextBatch = (watcher: Watcher, log: Log, read: BatchReader, now: number): Batch | null => {
  const isDue = now >= deadlineOf(watcher, log)
  if (compare(watcher.position, log.end) > 0) return isDue ? resetToEnd(watcher, log) : null
  const { phase, position } = watcher
  const { batch, gapEnd, missing, upTo } = read(watcher.view(), position)
  if (missing === "forgotten" && phase === "following") return disconnect(watcher, "too-slow")
  watcher.phase = "following"
  watcher.position = upTo
  if (missing !== null) return batch.prepend(gap(gapEnd, position, missing))
  if (batch.length > 0) return batch
  return isDue ? batchOf(at(upTo)) : null
}

/** Ends the watcher, and returns its last batch. */
export const disconnect = (watcher: Watcher, reason: "too-slow" | "stopping"): Batch => {
  watcher.phase = "ended"
  return batchOf({ id: idOf(watcher.position), event: "cut-off", data: { reason } })
}

/**
 * Handles a watcher whose position has stayed ahead of this node for too long: moves the watcher to the end of the
 * event log, and reports a gap. Normal follower lag would have ended by now. The position must therefore come from
 * another cluster, or from before a restore.
 */
const resetToEnd = (watcher: Watcher, { end }: Log): Batch => {
  const { position } = watcher
  watcher.phase = "following"
  watcher.position = end
  return batchOf(gap(end, position, "unknown"))
}

const at = (position: Position): WatchEvent => ({ id: idOf(position), event: "at", data: {} })

/** Builds a `gap` event, which reports missing events. The stream continues with the first event after `end`. */
const gap = (end: Position, after: Position, reason: "forgotten" | "snapshot" | "unknown"): WatchEvent => ({
  id: idOf(end),
  event: "gap",
  data: { after: idOf(after), reason }
})
