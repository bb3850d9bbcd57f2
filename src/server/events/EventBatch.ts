/**
 * Converts the node's events to API events, and batches them for watchers. Each encoding is computed on first use and
 * shared by all watchers.
 */
import type { WatchEvent } from "../../api/Events.ts"
import type { LockEvent } from "../../lock/LockEvent.ts"
import type { Numbered, Position } from "../../node/EventLog.ts"
import { toLegacyEvent } from "../../older/server/LegacyEvents.ts"
import { wallTime } from "../WallTime.ts"

/** One event with its cached encodings. Watchers with different views may share it. */
export class SharedEvent {
  readonly event: WatchEvent
  #serverSent: string | undefined
  #legacy: SharedEvent | null | undefined

  constructor(event: WatchEvent) {
    this.event = event
  }

  /** As `text/event-stream`. The JSON contains no line breaks. */
  get serverSent(): string {
    const { data, event, id } = this.event
    return this.#serverSent ??= `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`
  }

  /** The event for a client of the first release; null if it has no equivalent. */
  get legacy(): SharedEvent | null {
    if (this.#legacy !== undefined) return this.#legacy
    const [event] = toLegacyEvent(this.event)
    return this.#legacy = event === undefined ? null : event === this.event ? this : new SharedEvent(event)
  }
}

/** The events that one or more watchers receive at a time. */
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

  /** Always returns the same array. */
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

/** The ID must have passed the API's schema. */
export const positionOf = (id: string): Position => {
  const [index = 0, n = 0] = id.split(".").map(Number)
  return { index, n }
}

/** The fields follow the order of the API's schemas, so the JSON is the same with and without a schema. */
export const toWatchEvent = ({ happening, position }: Numbered): WatchEvent => {
  const id = idOf(position)
  if (happening.kind === "leader") {
    return { id, event: "leader", data: { term: happening.term, leaderId: happening.leaderId } }
  }
  // The lock table records only the reasons that are valid for each kind.
  return { id, event: happening.kind, data: dataOf(happening) } as WatchEvent
}

const dataOf = (event: LockEvent) => {
  const { account, label, lock: name, mode, owner, queueLength, wallMillis } = event
  const at = wallTime(wallMillis)
  const common = { name, mode, label, owner, ...(at === null ? {} : { at }), ...(account && { account }) }
  return { ...common, ...detailsOf(event), queueLength }
}

const detailsOf = ({ kind, millis, notice, reason, token }: LockEvent) => {
  switch (kind) {
    case "granted":
      return { token, waitedMs: millis }
    case "released":
    case "expired":
      return { token, heldMs: millis, reason }
    case "notice":
      return { token, endsInMs: millis, by: notice?.by, ...(notice?.reason && { reason: notice.reason }) }
    case "queued":
    case "changed":
      return {}
    case "left":
      return { waitedMs: millis, reason }
  }
}
