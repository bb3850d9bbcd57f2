/**
 * A ring buffer of this node's most recent events.
 *
 * Each event has a position, `<log index>.<n>`, that is the same on every node. Each reader tracks its own position, so
 * a slow reader needs no extra memory, and adding an event never blocks. If a reader's next events have been evicted,
 * the reader is notified of a gap.
 */
import type { LockEvent } from "../lock/LockEvent.ts"
import type { Term } from "../raft/Entry.ts"
import type { NodeId } from "../raft/Membership.ts"
import { ExpiryLog } from "./ExpiryLog.ts"

export type ClusterEvent = LockEvent | {
  readonly kind: "leader"
  readonly term: Term
  /** The leader of the term. Null if this node learned of the term only from its log. */
  readonly leaderId: NodeId | null
}

/** Identifies the n-th event of the entry at `index`, counting from 1. `n` = 0 precedes the entry's first event. */
export interface Position {
  readonly index: number
  readonly n: number
}

export interface PositionedEvent {
  readonly position: Position
  readonly payload: ClusterEvent
}

/** Why events are missing: a snapshot replaced their log entries, or they were evicted from the ring buffer. */
export type Missing = "snapshot" | "forgotten"

export interface Read {
  readonly events: ReadonlyArray<PositionedEvent>
  /** Why events after the requested position are missing; null if no event is missing. */
  readonly missing: Missing | null
  /** The position for the next read. */
  readonly upTo: Position
}

export class EventLog {
  readonly expiries: ExpiryLog
  // Parallel arrays, because the garbage collector would copy a wrapper object per event twice.
  readonly #events: Array<ClusterEvent> = []
  readonly #indexes: Array<number> = []
  readonly #ns: Array<number> = []
  readonly #countMax: number
  readonly #listeners = new Set<() => void>()
  /** The sequence numbers of the oldest event in the ring buffer and of the next event to be added. */
  #first = 0
  #next = 0
  /** The ring buffer contains every event after this position. */
  #completeAfter: Position
  /** The position after the latest installed snapshot. */
  #snapshotEnd: Position
  /** The index of the last log entry whose events have been added. */
  #lastIndex: number
  #isSuspended = false

  constructor(countMax: number, lastIndex: number, now: () => number = () => 0) {
    this.expiries = new ExpiryLog(now)
    if (lastIndex > 0) this.expiries.skip()
    this.#countMax = countMax
    this.#lastIndex = lastIndex
    // Before the first entry of a cluster there are no events that could be missing.
    this.#snapshotEnd = lastIndex === 0 ? { index: 0, n: 0 } : endOf(lastIndex)
    this.#completeAfter = this.#snapshotEnd
  }

  /** The position after the newest event. */
  get end(): Position {
    return endOf(this.#lastIndex)
  }

  /** Whether the events must not be delivered, because they come from a stale state. */
  get isSuspended(): boolean {
    return this.#isSuspended
  }

  suspend(): void {
    this.#isSuspended = true
    this.wake()
  }

  /** After a divergence, must follow a `jump`, which discards the earlier events. */
  resume(): void {
    this.#isSuspended = false
  }

  add(index: number, events: ReadonlyArray<ClusterEvent>): void {
    for (let at = 0; at < events.length; at++) {
      if (this.#next - this.#first === this.#countMax) this.#completeAfter = this.#positionAt(this.#first++)
      const slot = this.#next++ % this.#countMax
      const event = events[at]!
      if (event.kind === "expired" && !event.kept) this.expiries.add(event)
      this.#events[slot] = event
      this.#indexes[slot] = index
      this.#ns[slot] = at + 1
    }
    this.#lastIndex = index
  }

  /** Skips to `index` after a snapshot is installed. The events of the skipped log entries are unknown. */
  jump(index: number): void {
    this.expiries.skip()
    this.#first = this.#next
    this.#lastIndex = index
    this.#snapshotEnd = endOf(index)
    this.#completeAfter = this.#snapshotEnd
    this.wake()
  }

  /** Returns at most `countMax` events that follow the given position. */
  read(after: Position, countMax: number): Read {
    const { missing, start } = this.#clampToOldest(after)
    const from = this.#firstAfter(start)
    const to = Math.min(this.#next, from + countMax)
    const events = Array.from({ length: to - from }, (_, at) => this.#at(from + at))
    const isAtEnd = to === this.#next && compare(start, this.end) < 0
    return { events, missing, upTo: isAtEnd ? this.end : events.at(-1)?.position ?? start }
  }

  /** Calls the listener once when there may be new events. Returns an unsubscribe function. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Notifies the listeners that events may have been added. */
  wake(): void {
    if (this.#listeners.size === 0) return
    const listeners = [...this.#listeners]
    this.#listeners.clear()
    for (const listener of listeners) listener()
  }

  #clampToOldest(after: Position): { readonly missing: Missing | null; readonly start: Position } {
    if (compare(after, this.#completeAfter) >= 0) return { missing: null, start: after }
    const isSnapshotGap = this.#completeAfter === this.#snapshotEnd
    return { missing: isSnapshotGap ? "snapshot" : "forgotten", start: this.#completeAfter }
  }

  #firstAfter(start: Position): number {
    let low = this.#first
    let high = this.#next
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      if (compare(this.#positionAt(middle), start) > 0) high = middle
      else low = middle + 1
    }
    return low
  }

  #at(count: number): PositionedEvent {
    return { position: this.#positionAt(count), payload: this.#events[count % this.#countMax]! }
  }

  #positionAt(count: number): Position {
    return { index: this.#indexes[count % this.#countMax]!, n: this.#ns[count % this.#countMax]! }
  }
}

export const compare = (left: Position, right: Position): number =>
  left.index === right.index ? left.n - right.n : left.index - right.index

/** The position after all events of an entry. */
const endOf = (index: number): Position => ({ index: index + 1, n: 0 })
