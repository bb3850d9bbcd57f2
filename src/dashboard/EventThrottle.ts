/**
 * Reduces the event stream to a readable amount. At low rates, every event is listed. At high rates, only rare events
 * are listed, along with a rate for each event kind. Events that will not be shown are not parsed.
 */
import type { WatchEvent } from "../api/Events.ts"
import { parseJson } from "./Api.ts"

export const eventKinds = [
  "granted",
  "released",
  "expired",
  "queued",
  "left",
  "notice",
  "leader",
  "gap",
  "cut-off"
] as const satisfies ReadonlyArray<WatchEvent["event"]>

export type EventKind = typeof eventKinds[number]

export interface RawEvent {
  readonly kind: EventKind
  readonly id: string
  /** The event's payload as unparsed JSON. */
  readonly data: string
}

export type FeedEvent = Extract<WatchEvent, { event: EventKind }> & { readonly receivedAt: number }

export interface EventThrottle {
  /** The events to display, newest first. */
  readonly events: ReadonlyArray<FeedEvent>
  /** The rate of each event kind, or null while traffic is low enough to list every event. */
  readonly perSecond: Readonly<Record<string, number>> | null
}

export const emptyWindow: EventThrottle = { events: [], perSecond: null }

/** The event rates (per second) at which the feed switches to a summary and back. They differ to prevent flicker. */
const summaryStartRate = 20
const summaryEndRate = 15

const windowSeconds = 3

const isRare = (kind: EventKind) => kind !== "granted" && kind !== "released" && kind !== "queued"

const parse = ({ data, id, kind }: RawEvent, receivedAt: number) =>
  parseJson<FeedEvent>(`{"event":"${kind}","id":${JSON.stringify(id)},"receivedAt":${receivedAt},"data":${data}}`)

const ratesOf = (kinds: ReadonlyArray<EventKind>) => {
  const counts = new Map<EventKind, number>()
  for (const kind of kinds) counts.set(kind, (counts.get(kind) ?? 0) + 1)
  return Object.fromEntries([...counts].map(([kind, times]) => [kind, Math.round(times / windowSeconds)]))
}

/** Keeps up to `capacity` events. The returned function takes the events since its last call, oldest first. */
export const makeEventWindow = (capacity: number): (batch: ReadonlyArray<RawEvent>, now: number) => EventThrottle => {
  let events: ReadonlyArray<FeedEvent> = []
  let recent: ReadonlyArray<{ readonly at: number; readonly kinds: ReadonlyArray<EventKind> }> = []
  let isBusy = false
  return (batch, now) => {
    recent = [...recent, { at: now, kinds: batch.map(({ kind }) => kind) }]
      .filter(({ at }) => at > now - windowSeconds * 1000)
    const kinds = recent.flatMap((entry) => entry.kinds)
    isBusy = kinds.length > (isBusy ? summaryEndRate : summaryStartRate) * windowSeconds
    const visible = isBusy ? batch.filter(({ kind }) => isRare(kind)) : batch
    const parsed = visible.slice(-capacity).toReversed().flatMap((raw) => parse(raw, now) ?? [])
    if (parsed.length > 0) events = [...parsed, ...events].slice(0, capacity)
    return isBusy
      ? { events: events.filter(({ event }) => isRare(event)), perSecond: ratesOf(kinds) }
      : { events, perSecond: null }
  }
}
