/**
 * Tracks the position of a watch across reconnects: the ID of the last received event, and whether events may have been
 * missed.
 */
import type { WatchEvent } from "../api/Events.ts"

export class WatchCursor {
  #after: string | undefined = undefined
  #hasGap = false

  /** The ID of the event after which the watch resumes, or undefined to start with new events. */
  get after(): string | undefined {
    return this.#after
  }

  /**
   * Advances past an event and returns the events to report. If the previous stream ended before its first event,
   * events may have been missed, so a gap is reported first.
   */
  advance(event: WatchEvent): ReadonlyArray<WatchEvent> {
    const hasGap = this.#hasGap
    this.#hasGap = false
    this.#after = event.id
    return hasGap ? [gapOf(event.id, "0.0"), event] : [event]
  }

  ended(): void {
    this.#hasGap = this.#after === undefined
  }

  /**
   * Skips an event that this release cannot decode and that would otherwise be redelivered forever. The watch continues
   * with new events.
   */
  skip(after: string): WatchEvent {
    this.#after = undefined
    return gapOf(after, after)
  }
}

const gapOf = (id: string, after: string): WatchEvent => ({ id, event: "gap", data: { after, reason: "unknown" } })
