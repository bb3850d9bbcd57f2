/**
 * Subscribes to the node's server-sent events.
 *
 * A browser reconnects after a broken connection, but gives up after an error response, such as a proxy's 502 while
 * the node restarts. This module then opens a new stream that resumes after the last event.
 *
 * All tabs share six connections per node, and each stream occupies one. A hidden page therefore closes its stream and
 * catches up when it becomes visible again.
 */
import { eventKinds, type RawEvent } from "./EventThrottle.ts"

/** The delay before reconnecting, with jitter so that open pages do not all reconnect at once. */
const retryDelayMs = () => 1000 + 2000 * Math.random()

/** Compares event IDs, which have the form `<log index>.<n>`. */
const isAfter = (id: string, other: string) => id.localeCompare(other, "en", { numeric: true }) > 0

/** A node with a stale state accepts a stream, but closes it at once. One that stays open for this long is live. */
const liveAfterMs = 1000

interface Listeners {
  readonly onEvent: (event: RawEvent) => void
  /** If given, it first receives the earlier events that the node retains. */
  readonly onPast?: ((event: RawEvent) => void) | undefined
  readonly onInterrupted?: (isInterrupted: boolean) => void
}

/** Delivers the events of locks whose names start with `prefix`. Returns a function that unsubscribes. */
export const subscribe = (prefix: string, { onEvent, onInterrupted, onPast }: Listeners): () => void => {
  let source: EventSource | undefined
  let timer = 0
  let lastId = ""
  let firstId = ""
  const open = () => {
    const query = new URLSearchParams({ prefix, ...(lastId === "" ? {} : { lastEventId: lastId }) })
    source = new EventSource(`v1/events?${query}`)
    source.addEventListener("at", ({ lastEventId }) => {
      lastId = lastEventId
      if (onPast === undefined || firstId !== "") return
      // The first position separates past from new events. The stream then starts again from the oldest event.
      firstId = lastEventId
      lastId = "0.0"
      restart()
    })
    for (const kind of eventKinds) {
      source.addEventListener(kind, ({ data, lastEventId }: MessageEvent<string>) => {
        lastId = lastEventId
        // This is an interruption, and not an event: the node repeats it at every attempt to reconnect.
        if (kind === "cut-off" && data.includes(`"reason":"stopping"`)) return
        // A stream that is ahead of the node, as after a restore, continues at a lower position.
        if (kind === "gap" && data.includes(`"reason":"unknown"`)) firstId = "0.0"
        const listener = onPast === undefined || isAfter(lastEventId, firstId) ? onEvent : onPast
        listener({ kind, data, id: lastEventId })
      })
    }
    source.addEventListener("open", () => timer = window.setTimeout(() => onInterrupted?.(false), liveAfterMs))
    source.addEventListener("error", () => {
      clearTimeout(timer)
      onInterrupted?.(true)
      if (source?.readyState === EventSource.CLOSED) timer = window.setTimeout(open, retryDelayMs())
    })
  }
  const close = () => {
    clearTimeout(timer)
    source?.close()
  }
  const restart = () => {
    close()
    if (!document.hidden) open()
  }
  document.addEventListener("visibilitychange", restart)
  restart()
  return () => {
    document.removeEventListener("visibilitychange", restart)
    close()
  }
}
