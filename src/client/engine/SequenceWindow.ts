/**
 * Assigns the sequence numbers of a session's requests. A number is done once its outcome is known or no longer
 * needed. To deduplicate retries, the node retains the outcomes from the first number that is not done onward; that
 * range is the window.
 *
 * A long-lived waiter would let the window grow without limit, so it is periodically resent under a new number. The
 * node treats it as the same waiter.
 */
import { BriefMap } from "../../data/BriefMap.ts"

/** The largest window in which new acquires may start. The node's own limit leaves room to release every grant. */
const windowMax = 2_048

/** A blocking acquire that has no outcome yet. */
export interface Waiter {
  readonly seq: number
  /** Replaces the waiter's number and resends it. */
  readonly renumber: (seq: number) => void
}

export class SequenceWindow {
  #last = 0
  #doneThrough = 0
  /** The numbers above `#doneThrough` that are done. */
  readonly #done = new BriefMap<number, true>()
  /** Ordered by sequence number. */
  readonly #waiters = new BriefMap<Waiter, true>()

  /** All numbers up to and including this one are done. */
  get doneThrough(): number {
    return this.#doneThrough
  }

  /** How many outcomes the node may currently have to retain. */
  get size(): number {
    return this.#last - this.#doneThrough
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
