/**
 * Assigns sequence numbers to a session's requests. A request is done once its result is known or no longer needed. To
 * deduplicate retries, the node retains all results starting from the oldest request that is not done. This range is
 * the window.
 *
 * A long-waiting acquire would let the window grow without limit, so the acquire is periodically resent with a new
 * sequence number. The node still treats it as the same waiter.
 */
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"

/** The window size at which a session stops taking new acquires. The node's limit is higher, to allow releases. */
const windowMax = 2_048

/** A blocking acquire that has no outcome yet. */
export interface Waiter {
  readonly seq: number
  /** Assigns a new sequence number to the waiting acquire and resends the request. */
  readonly renumber: (seq: number) => void
}

export class SequenceWindow {
  #last = 0
  #doneThrough = 0
  /** The sequence numbers of requests that finished out of order, above `#doneThrough`. */
  readonly #done = new ShortLivedMap<number, true>()
  /** The waiting acquires, ordered by sequence number. */
  readonly #waiters = new ShortLivedMap<Waiter, true>()

  /** The sequence number up to which all requests are done, inclusive. */
  get doneThrough(): number {
    return this.#doneThrough
  }

  /** The size of the window: the number of results that the node may currently have to retain. */
  get size(): number {
    return this.#last - this.#doneThrough
  }

  /** The number of requests that are not done. */
  get pending(): number {
    return this.size - this.#done.size
  }

  get isFull(): boolean {
    return this.size >= windowMax
  }

  next(): number {
    if (this.size >= windowMax / 2) this.#renumberWaiters()
    return ++this.#last
  }

  done(seq: number): void {
    this.#done.set(seq, true)
    while (this.#done.delete(this.#doneThrough + 1)) this.#doneThrough += 1
  }

  addWaiter(waiter: Waiter): void {
    this.#waiters.set(waiter, true)
  }

  removeWaiter(waiter: Waiter): void {
    this.#waiters.delete(waiter)
  }

  // Renumbering shrinks the window only while its oldest request is a waiter and most of its requests are not.
  #renumberWaiters(): void {
    const waiters = this.#waiters
    if (waiters.size >= this.size / 2) return
    for (let remaining = waiters.size; remaining > 0 && this.size >= windowMax / 2; remaining--) {
      const [oldest] = waiters.keys()
      if (oldest === undefined || oldest.seq !== this.#doneThrough + 1) return
      waiters.delete(oldest)
      waiters.set(oldest, true)
      this.done(oldest.seq)
      oldest.renumber(++this.#last)
    }
  }
}
