/**
 * The order in which queued requests are admitted: by the shares of the priorities, and within a priority, round-robin
 * among the flows. Every operation takes constant time.
 */
import { IntrusiveList, type Linked } from "../../data/IntrusiveList.ts"
import type { Flow } from "./Flow.ts"
import { type Priority, shares } from "./Priority.ts"

export interface Item<T> extends Linked<T> {
  readonly flow: Flow
  readonly priority: Priority
  readonly weight: number
}

/**
 * A flow with a backlog gets several turns in a row, so that its responses share a message, as do the requests that
 * follow them. With many flows, this quantum shrinks, because each flow waits for a whole cycle.
 */
const quantumMax = 16
const cycleWeightMax = 512

/** The items of one flow at one priority, oldest first. */
class Lane<T extends Item<T>> extends IntrusiveList<T> implements Linked<Lane<T>> {
  older: Lane<T> | undefined = undefined
  newer: Lane<T> | undefined = undefined
  /** The part of the quantum that the lane has used. */
  admittedWeight = 0
}

/** The lanes of one priority. */
class Level<T extends Item<T>> {
  readonly lanes = new Map<Flow, Lane<T>>()
  readonly share: number
  credit = 0
  readonly #cycle = new IntrusiveList<Lane<T>>()

  constructor(share: number) {
    this.share = share
  }

  add(item: T): void {
    let lane = this.lanes.get(item.flow)
    if (lane === undefined) {
      this.lanes.set(item.flow, lane = new Lane())
      this.#cycle.add(lane)
    }
    lane.add(item)
  }

  remove(item: T): void {
    const lane = this.lanes.get(item.flow)!
    lane.remove(item)
    if (lane.first !== undefined) return
    this.lanes.delete(item.flow)
    this.#cycle.remove(lane)
  }

  takeTurn(): Lane<T> {
    const lane = this.#cycle.first!
    this.credit -= lane.first!.weight
    lane.admittedWeight += lane.first!.weight
    if (lane.admittedWeight < this.#quantumOf(lane.first!)) return lane
    this.#cycle.remove(lane)
    lane.admittedWeight = 0
    this.#cycle.add(lane)
    return lane
  }

  /** A renewal must not wait for a longer cycle, and no request follows it. */
  #quantumOf({ priority }: T): number {
    return priority === "renewal" ? 1 : Math.min(quantumMax, Math.floor(cycleWeightMax / this.lanes.size))
  }
}

export class FairQueue<T extends Item<T>> {
  readonly #byPriority = new Map(Object.entries(shares).map(([priority, share]) => [priority, new Level<T>(share)]))
  readonly #levels = [...this.#byPriority.values()]
  #size = 0

  get size(): number {
    return this.#size
  }

  add(item: T): void {
    this.#byPriority.get(item.priority)!.add(item)
    this.#size += 1
  }

  remove(item: T): void {
    this.#byPriority.get(item.priority)!.remove(item)
    this.#size -= 1
  }

  /** Uses up the next turn, and returns the ends of the lane that has it. The queue must not be empty. */
  takeTurn(): { readonly first: T; readonly last: T } {
    if (!this.#levels.some(mayTakeTurn)) { for (const level of this.#levels) level.credit = level.share }
    return this.#levels.find(mayTakeTurn)!.takeTurn() as { readonly first: T; readonly last: T }
  }

  oldestOf(flow: Flow, priority: Priority): T | undefined {
    return this.#byPriority.get(priority)!.lanes.get(flow)?.first
  }
}

const mayTakeTurn = <T extends Item<T>>({ credit, lanes }: Level<T>): boolean => credit > 0 && lanes.size > 0
