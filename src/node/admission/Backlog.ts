/**
 * The requests that wait for admission, indexed by turn, deadline and arrival. A request never leaves before an earlier
 * one on which it may depend: the earlier request takes its turn instead.
 */
import { absent, DeadlineHeap, type Due } from "../../data/DeadlineHeap.ts"
import { IntrusiveList, type Linked } from "../../data/IntrusiveList.ts"
import { type Pending, valueBytesOf } from "../requests/PendingRequests.ts"
import { FairQueue, type Item } from "./FairQueue.ts"
import type { Flow, Sender } from "./Flow.ts"
import { acquireIn, orderKeyOf, ownerOf, type Priority, weightOf } from "./Priority.ts"

export interface QueuedRequest {
  readonly pending: Pending
  readonly flow: Flow
  readonly priority: Priority
  readonly sender: Sender | undefined
  /** Whether the flow had no other request in the queue when this one arrived. */
  readonly wasAlone: boolean
  /** For a renewal, the deadline of its session when it was queued. */
  readonly sessionDeadline: number | undefined
}

/** The approximate heap that a queued request retains, apart from its value. */
export const requestBytes = 1_024

/** After this delay, the newest open of a flow is admitted first, because its caller is least likely to have left. */
const newestFirstMillis = 100

/** How many requests of other owners a request can overtake in its session and lock. This bounds the search. */
const overtakenMax = 4_096

/** A request behind more requests of its flow has no precedence, because those would take its turns. */
const predecessorsMax = 4

/** A place in the queue. A retry can take over the place of its earlier attempt. */
class Place implements Item<Place>, Due {
  request: QueuedRequest
  readonly flow: Flow
  readonly priority: Priority
  readonly weight: number
  readonly order: number
  readonly key: string | undefined
  readonly owner: string | undefined
  readonly link: Link = { place: this, older: undefined, newer: undefined }
  older: Place | undefined = undefined
  newer: Place | undefined = undefined
  deadline = Infinity
  slot = absent

  constructor(request: QueuedRequest, key: string | undefined, order: number) {
    this.request = request
    this.flow = request.flow
    this.priority = request.priority
    this.weight = weightOf(request.pending.operation)
    this.key = key
    this.owner = ownerOf(request.pending.operation)
    this.order = order
  }

  get hasPrecedence(): boolean {
    return this.weight === 1 && this.flow.queued <= predecessorsMax &&
      this.flow.isQuiet(this.request.pending.receivedAtMillis)
  }
}

interface Link extends Linked<Link> {
  readonly place: Place
}

export class Backlog {
  /** In the order of arrival. */
  readonly #places = new Map<Pending, Place>()
  readonly #turns = new FairQueue<Place>()
  readonly #deadlines = new DeadlineHeap<Place>()
  readonly #byOrderKey = new Map<string, IntrusiveList<Link>>()
  #lastOrder = 0
  #bytes = 0

  get size(): number {
    return this.#places.size
  }

  get bytes(): number {
    return this.#bytes
  }

  get(pending: Pending): QueuedRequest | undefined {
    return this.#places.get(pending)?.request
  }

  /** Whether a new acquire or open could be the next request to leave, because it depends on no queued request. */
  isIndependent({ operation }: Pending, flow: Flow): boolean {
    if (flow.queuedAcquires > 0 || this.#turns.oldestOf(flow, "release") !== undefined) return false
    const key = orderKeyOf(operation)
    return key === undefined || !this.#byOrderKey.has(key)
  }

  /** Adds a request. Returns the earlier attempt of the same acquire that it has replaced, if any. */
  add(request: QueuedRequest, deadline: number): QueuedRequest | undefined {
    const key = orderKeyOf(request.pending.operation)
    let related = key === undefined ? undefined : this.#byOrderKey.get(key)
    const latest = related?.last!.place
    if (latest !== undefined && isRetryOf(latest.request, request)) {
      const replaced = latest.request
      this.#vacate(latest)
      this.#occupy(latest, request, deadline)
      return replaced
    }
    const place = new Place(request, key, ++this.#lastOrder)
    if (key !== undefined && related === undefined) this.#byOrderKey.set(key, related = new IntrusiveList())
    related?.add(place.link)
    this.#turns.add(place)
    this.#occupy(place, request, deadline)
    return undefined
  }

  remove({ pending }: QueuedRequest): void {
    const place = this.#places.get(pending)!
    this.#vacate(place)
    this.#turns.remove(place)
    if (place.key === undefined) return
    const related = this.#byOrderKey.get(place.key)!
    related.remove(place.link)
    if (related.first === undefined) this.#byOrderKey.delete(place.key)
  }

  /** Uses up a turn, and returns the request to admit. The backlog must not be empty. */
  next(nowMillis: number): QueuedRequest {
    const { first, last } = this.#turns.takeTurn()
    if (first.priority === "open") {
      return (nowMillis - first.request.pending.receivedAtMillis < newestFirstMillis ? first : last).request
    }
    // An earlier request of the flow may end the session, or free the lock in another session.
    const release = first.priority === "renewal" ? undefined : this.#turns.oldestOf(first.flow, "release")
    return this.#earliestBefore(release !== undefined && release.order < first.order ? release : first).request
  }

  /** Returns a place that depends on no other: this place if possible, and otherwise one that must precede it. */
  #earliestBefore(place: Place): Place {
    if (place.key === undefined) return place
    const first = this.#byOrderKey.get(place.key)!.first!
    if (place.owner === undefined) return first.place
    let link = first
    for (let left = overtakenMax; left > 0 && link.place.owner !== undefined; left--) {
      if (link.place.owner === place.owner) return link.place
      link = link.newer!
    }
    return first.place
  }

  /** Yields the requests whose deadline has passed. The caller must remove each before it takes the next. */
  *overdue(nowMillis: number): Iterable<QueuedRequest> {
    while ((this.#deadlines.first?.deadline ?? Infinity) <= nowMillis) yield this.#deadlines.first!.request
  }

  /** Yields the requests that had arrived by the given time, oldest first. */
  *receivedBy(millis: number): Iterable<QueuedRequest> {
    for (const { request } of this.#places.values()) {
      if (request.pending.receivedAtMillis > millis) return
      yield request
    }
  }

  #occupy(place: Place, request: QueuedRequest, deadline: number): void {
    place.request = request
    this.#places.set(request.pending, place)
    this.#count(request, 1)
    if (request.flow.queuedAcquires > 1) request.flow.backloggedAtMillis = request.pending.receivedAtMillis
    if (deadline < Infinity) this.#deadlines.schedule(place, deadline)
  }

  #vacate(place: Place): void {
    this.#places.delete(place.request.pending)
    this.#count(place.request, -1)
    this.#deadlines.cancel(place)
  }

  #count({ flow, pending, priority }: QueuedRequest, sign: 1 | -1): void {
    flow.queued += sign
    if (priority === "acquire" || priority === "open") flow.queuedAcquires += sign
    this.#bytes += sign * (requestBytes * weightOf(pending.operation) + valueBytesOf(pending))
  }
}

/** Both requests have the same session and lock. */
const isRetryOf = (earlier: QueuedRequest, later: QueuedRequest): boolean => {
  const owner = acquirerOf(earlier)
  return owner !== undefined && owner === acquirerOf(later) && earlier.flow === later.flow && later.flow.resends
}

const acquirerOf = ({ pending: { operation }, priority }: QueuedRequest): string | undefined =>
  priority === "acquire" ? acquireIn(operation)?.owner : undefined
