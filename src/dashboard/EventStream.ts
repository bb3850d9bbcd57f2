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

/** Delivers the events of locks whose names start with `prefix`. Returns a function that unsubscribes. */
export const subscribe = (prefix: string, onEvent: (event: RawEvent) => void): () => void => {
  let source: EventSource | undefined
  let timer = 0
  let lastId = ""
  const open = () => {
    const query = new URLSearchParams({ prefix, ...(lastId === "" ? {} : { lastEventId: lastId }) })
    source = new EventSource(`v1/events?${query}&words=2`)
    source.addEventListener("at", ({ lastEventId }) => {
      lastId = lastEventId
    })
    for (const kind of eventKinds) {
      source.addEventListener(kind, ({ data, lastEventId }: MessageEvent<string>) => {
        lastId = lastEventId
        onEvent({ kind, data, id: lastEventId })
      })
    }
    source.addEventListener("error", () => {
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
