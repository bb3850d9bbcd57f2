/**
 * The position of a watch over all its streams: the event after which the next stream continues, and whether a gap
 * has to be reported first.
 */
import type { WatchEvent } from "../api/Events.ts"

export class WatchCursor {
  #after: string | undefined = undefined
  #isMissing = false

  /** The id of the last event; undefined if there is none to continue after. */
  get after(): string | undefined {
    return this.#after
  }

  /**
   * What to report for an event. If a stream ended before its first event, the events that it would have brought are
   * unknown: then a gap comes first.
   */
  hear(event: WatchEvent): ReadonlyArray<WatchEvent> {
    const isMissing = this.#isMissing
    this.#isMissing = false
    this.#after = event.id
    return isMissing ? [gapOf(event.id, "0.0"), event] : [event]
  }

  ended(): void {
    this.#isMissing = this.#after === undefined
  }

  /**
   * Skips an event that this release cannot read, because it would come again and again. The watch continues with new
   * events.
   */
  passOver(after: string): WatchEvent {
    this.#after = undefined
    return gapOf(after, after)
  }
}

const gapOf = (id: string, after: string): WatchEvent => ({ id, event: "gap", data: { after, reason: "unknown" } })
