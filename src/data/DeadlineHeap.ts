/**
 * A binary min-heap of items ordered by deadline. Ties are broken by creation order.
 *
 * Each item stores its heap slot, so a deadline can be moved or canceled in O(log n) without leaving stale entries: a
 * session renewed a million times still occupies one slot. The order is total, so it does not depend on insertion
 * order.
 */
export interface Due {
  /** The item's deadline, or `Infinity` if it is not scheduled. Only the heap may set this field. */
  deadline: number
  /** The creation sequence number, which is unique. */
  readonly order: number
  /** The item's index in the heap, or `absent`. Only the heap may set this field. */
  slot: number
}

/**
 * The first timestamp at which the deadline has certainly passed. Timestamps are rounded down to whole milliseconds, so
 * two that differ by n may be barely more than n - 1 apart. A period of n has fully elapsed only when the difference
 * exceeds n.
 */
export const elapsedAt = (deadline: number): number => deadline + 1

/** The `slot` of an item that is not in a heap. */
export const absent = -1

export class DeadlineHeap<T extends Due> {
  readonly #items: Array<T> = []

  /** The item with the earliest deadline. */
  get first(): T | undefined {
    return this.#items[0]
  }

  /** Schedules an item, or moves its existing deadline. */
  schedule(item: T, deadline: number): void {
    item.deadline = deadline
    if (item.slot === absent) {
      item.slot = this.#items.length
      this.#items.push(item)
    }
    this.#settle(item)
  }

  /** Removes the item's deadline, if it has one. */
  cancel(item: T): void {
    item.deadline = Infinity
    if (item.slot === absent) return
    const slot = item.slot
    const last = this.#items.pop()!
    item.slot = absent
    if (last === item) return
    this.#put(last, slot)
    this.#settle(last)
  }

  #settle(item: T): void {
    this.#rise(item)
    this.#sink(item)
  }

  #rise(item: T): void {
    while (item.slot > 0) {
      const parent = this.#items[(item.slot - 1) >> 1]!
      if (!isBefore(item, parent)) return
      this.#swap(parent, item)
    }
  }

  #sink(item: T): void {
    for (;;) {
      const child = this.#earlierChild(item.slot)
      if (child === undefined || !isBefore(child, item)) return
      this.#swap(item, child)
    }
  }

  #earlierChild(slot: number): T | undefined {
    const left = this.#items[2 * slot + 1]
    const right = this.#items[2 * slot + 2]
    return left !== undefined && right !== undefined && isBefore(right, left) ? right : left
  }

  #swap(upper: T, lower: T): void {
    const slot = upper.slot
    this.#put(upper, lower.slot)
    this.#put(lower, slot)
  }

  #put(item: T, slot: number): void {
    this.#items[slot] = item
    item.slot = slot
  }
}

const isBefore = (left: Due, right: Due): boolean =>
  left.deadline < right.deadline || (left.deadline === right.deadline && left.order < right.order)
