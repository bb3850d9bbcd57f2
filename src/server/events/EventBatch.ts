/**
 * Converts the node's events to API events, and batches them for watchers. Each encoding is computed on first use and
 * shared by all watchers.
 */
import type { WatchEvent } from "../../api/Events.ts"
import type { LockEvent } from "../../lock/LockEvent.ts"
import type { Position, PositionedEvent } from "../../node/EventLog.ts"
import { wallTime } from "../TimestampFormat.ts"

/** An event with its cached encodings, shared by all watchers that receive it. */
export class SharedEvent {
  readonly event: WatchEvent
  #serverSent: string | undefined

  constructor(event: WatchEvent) {
    this.event = event
  }

  /** The event encoded as `text/event-stream`. One `data` line suffices, because the JSON contains no line breaks. */
  get serverSent(): string {
    const { data, event, id } = this.event
    return this.#serverSent ??= `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`
  }
}

/** A group of events that is delivered at once to one or more watchers. */
export class Batch {
  readonly #shared: ReadonlyArray<SharedEvent>
  #events: ReadonlyArray<WatchEvent> | undefined
  #serverSent: Uint8Array | undefined

  constructor(shared: ReadonlyArray<SharedEvent>) {
    this.#shared = shared
  }

  get length(): number {
    return this.#shared.length
  }

  /** The events of the batch. The array is cached, so every call returns the same instance. */
  get events(): ReadonlyArray<WatchEvent> {
    return this.#events ??= this.#shared.map(({ event }) => event)
  }

  get serverSent(): Uint8Array {
    return this.#serverSent ??= new TextEncoder().encode(this.#shared.map(({ serverSent }) => serverSent).join(""))
  }

  prepend(event: WatchEvent): Batch {
    return new Batch([new SharedEvent(event), ...this.#shared])
  }
}

export const batchOf = (event: WatchEvent): Batch => new Batch([new SharedEvent(event)])

export const idOf = ({ index, n }: Position): string => `${index}.${n}`

/** Parses an event ID into a position. The ID must already have been validated by the API's schema. */
export const positionOf = (id: string): Position => {
  const [index = 0, n = 0] = id.split(".").map(Number)
  return { index, n }
}

/**
 * Converts a node event to an API event. The fields are in the order of the API's schemas, so `JSON.stringify` produces
 * the same output as schema encoding.
 */
export const toWatchEvent = ({ payload, position }: PositionedEvent): WatchEvent => {
  const id = idOf(position)
  if (payload.kind === "leader") {
    return { id, event: "leader", data: { term: payload.term, leaderId: payload.leaderId } }
  }
  // The lock table records only the reasons that are valid for each kind.
  return { id, event: payload.kind, data: dataOf(payload) } as WatchEvent
}

const dataOf = (event: LockEvent) => {
  const { account, label, lock: name, mode, owner, queueLength, runKey, wallMillis } = event
  const at = wallTime(wallMillis)
  const common = { name, mode, label, owner, ...(at === null ? {} : { at }), ...(account && { account }) }
  return { ...common, ...(runKey !== undefined && { runKey }), ...detailsOf(event), queueLength }
}

const detailsOf = ({ completed, kind, millis, notice, reason, runKey, token }: LockEvent) => {
  switch (kind) {
    case "granted":
      return { token, waitedMs: millis }
    case "released":
    case "expired":
      return { token, heldMs: millis, reason, ...(runKey !== undefined && { completed: completed === true }) }
    case "notice":
      return { token, endsInMs: millis, by: notice?.by, ...(notice?.reason && { reason: notice.reason }) }
    case "queued":
    case "changed":
      return {}
    case "left":
      return { waitedMs: millis, reason }
  }
}
