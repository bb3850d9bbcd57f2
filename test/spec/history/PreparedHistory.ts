/**
 * The history of one lock, prepared for the search: the events that must be ordered, and those that may be.
 *
 * Operations that definitely had no effect are omitted. So are renewals and reads with an unknown outcome, which could
 * only constrain the search, except for a renewal that changes the TTL and may have shortened a lease.
 *
 * A grant is identified by its token. An acquire with an unknown outcome was granted if another operation saw its owner
 * hold the lock.
 */
import type { Operation } from "./Operation.ts"

/** An event that must be linearized between `start` and `end`. */
export interface Event {
  readonly operation: Operation
  readonly does: "grant" | "release" | "extend" | "set lease" | "see holder" | "see free" | "see taken" | "see other"
  readonly start: number
  readonly end: number
  /** The token of the grant that the event refers to. */
  readonly token: number
  /** How long the grant or renewal lasts at least, in nanoseconds. */
  readonly lease: number
}

export interface PreparedHistory {
  /** The events that must be ordered, sorted by start time. */
  readonly events: ReadonlyArray<Event>
  /** The send times of acquires with an unknown outcome. Each may have held the lock once afterward. */
  readonly anonymous: ReadonlyArray<number>
  /** Grants that may or may not have happened. They occur only when the search ignores a part of the history. */
  readonly doubtful: ReadonlyArray<{ readonly start: number; readonly token: number }>
  /** By token: when the first release of unknown outcome was sent for the grant. */
  readonly mayBeReleased: ReadonlyMap<number, number>
  /** By token: the earliest end of its lease if a renewal of unknown outcome has given it another TTL. */
  readonly mayEndAt: ReadonlyMap<number, number>
  /** The grants with several releases that were not rejected. */
  readonly releasedTwice: ReadonlySet<number>
}

export const preparedHistory = (operations: ReadonlyArray<Operation>, leaseMsDefault: number): PreparedHistory => {
  const done = operations.filter(({ result }) => result !== "fail").toSorted((a, b) => a.start - b.start)
  const tokens = new Tokens(done, new Set(operations.filter(({ op }) => op === "acquire").map(({ owner }) => owner)))
  const mayBeReleased = new Map<number, number>()
  const mayEndAt = new Map<number, number>()
  const events: Array<Event> = []
  const anonymous: Array<number> = []
  const doubtful: Array<{ readonly start: number; readonly token: number }> = []
  for (const operation of done) {
    const token = tokens.of(operation)
    const { op, result, start } = operation
    if (result !== "unknown") events.push(...eventsOf(operation, tokens, leaseMsDefault))
    else if (op === "release") mayBeReleased.set(token, Math.min(start, mayBeReleased.get(token) ?? Infinity))
    else if (op === "renew" && operation.ttlMs !== undefined) {
      const end = start + operation.ttlMs * nanosPerMilli
      mayEndAt.set(token, Math.min(end, mayEndAt.get(token) ?? Infinity))
    } else if (op === "acquire" && tokens.wasSeen(operation)) {
      events.push({ operation, does: "grant", start, end: Infinity, token, lease: 0 })
    } else if (op === "acquire" && operation.token !== null) doubtful.push({ start, token })
    else if (op === "acquire") anonymous.push(start)
  }
  events.sort((a, b) => a.start - b.start || a.end - b.end)
  return { events, anonymous, doubtful, mayBeReleased, mayEndAt, releasedTwice: tokens.releasedTwice() }
}

const nanosPerMilli = 1e6

const eventsOf = (operation: Operation, tokens: Tokens, leaseMsDefault: number): ReadonlyArray<Event> => {
  const token = tokens.of(operation)
  const { end, op, result, start } = operation
  const lease = (operation.leaseMs ?? leaseMsDefault) * nanosPerMilli
  const event = { operation, start, end, token, lease }
  if (result === "held") return whileWaiting({ ...event, does: "see taken" })
  if (result === "not_holder") return [{ ...event, does: "see other" }]
  switch (op) {
    case "acquire":
      return [{ ...event, does: "grant" }]
    case "release":
      return [{ ...event, does: "release" }]
    case "renew":
      return [{ ...event, does: operation.ttlMs === undefined ? "extend" : "set lease" }]
    case "get":
      return [{ ...event, does: operation.token === null ? "see free" : "see holder" }]
  }
}

/** An acquire that timed out saw the lock held both when it started waiting and when it stopped. */
const whileWaiting = (event: Event): ReadonlyArray<Event> => {
  const waited = (event.operation.waitMs ?? 0) * nanosPerMilli
  if (waited <= 0 || event.end - event.start < waited) return [event]
  return [{ ...event, end: event.end - waited }, { ...event, start: event.start + waited }]
}

/** A placeholder token that matches no grant, so an event that refers to it is never valid. */
const noGrant = -2

/** Finds the grant that an operation refers to. */
class Tokens {
  readonly #acquirers: ReadonlySet<string>
  readonly #owners = new Map<number, string>()
  /** The latest grant of each owner. */
  readonly #byOwner = new Map<string, number>()
  /** The acquires of unknown outcome whose grant another operation saw. */
  readonly #seen = new Map<Operation, number>()

  /** The number of releases of each grant that may have taken effect. */
  readonly #releases = new Map<number, number>()

  constructor(operations: ReadonlyArray<Operation>, owners: ReadonlySet<string>) {
    this.#acquirers = owners
    for (const { op, owner, result, token } of operations) {
      if (op === "acquire" && result === "ok") this.#note(owner, token!)
    }
    const unknownAcquires = operations.filter(({ op, result }) => op === "acquire" && result === "unknown")
    for (const { op, owner, result, start, token } of operations) {
      if (op === "acquire" || result !== "ok" || token === null || this.#owners.has(token)) continue
      const candidates = unknownAcquires.filter((one) => !this.#seen.has(one) && (one.token ?? token) === token)
      const acquire = candidates.find((one) =>
        one.owner === owner || (!this.#isHolders(op, owner) && one.start <= start)
      )
      if (acquire === undefined) continue
      this.#seen.set(acquire, token)
      this.#note(acquire.owner, token)
    }
    for (const operation of operations) {
      if (operation.op !== "release" || operation.result === "not_holder") continue
      const token = this.of(operation)
      this.#releases.set(token, 1 + (this.#releases.get(token) ?? 0))
    }
  }

  releasedTwice(): ReadonlySet<number> {
    return new Set([...this.#releases].filter(([, times]) => times > 1).map(([token]) => token))
  }

  #note(owner: string, token: number): void {
    this.#byOwner.set(owner, token)
    if (!this.#owners.has(token)) this.#owners.set(token, owner)
  }

  of(operation: Operation): number {
    const { op, owner, token } = operation
    if (op === "acquire") return this.#seen.get(operation) ?? token ?? noGrant
    if (token === null) return this.#byOwner.get(owner) ?? noGrant
    return this.#isHolders(op, owner) && this.#owners.get(token) !== owner ? noGrant : token
  }

  /** Whether an operation's `owner` field names the lock's holder. A read may name its own client instead. */
  #isHolders(op: Operation["op"], owner: string): boolean {
    return op === "get" ? this.#acquirers.has(owner) : owner !== ""
  }

  wasSeen(acquire: Operation): boolean {
    return this.#seen.has(acquire)
  }
}
