/**
 * Tracks the position of a watch across reconnects: the ID of the last received event, and whether events may have been
 * missed. Also detects a node at which the position no longer advances.
 */
import { Effect, Stream } from "effect"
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

const readinessTimeoutMillis = 3_000

/**
 * Ends the events of one node if it is not ready. A node that is partitioned from the others keeps its streams open,
 * but has no new events. It is checked whenever an idle stream repeats its position. A failed check ends nothing.
 */
export const whileReady = <E, CheckError>(
  events: Stream.Stream<WatchEvent, E>,
  isReady: Effect.Effect<boolean, CheckError>
): Stream.Stream<WatchEvent, E> => {
  const isUnready = Effect.match(Effect.timeout(isReady, readinessTimeoutMillis), {
    onSuccess: (ready) => !ready,
    onFailure: () => false
  })
  return Stream.takeUntilEffect(events, ({ event }, at) => event === "at" && at > 0 ? isUnready : Effect.succeed(false))
}
