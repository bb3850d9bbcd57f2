/**
 * An index of the first waiter in each lock's queue, which finds the longest wait overall without a scan. The index is
 * derived from the waiters, so snapshots omit it.
 *
 * Every new acquire passes through the queue, but only an acquire that actually waits is indexed. An immediate grant
 * therefore costs nothing here.
 */
import { OrderedIndex } from "../data/OrderedIndex.ts"
import type { Claim } from "./Claim.ts"

export class FirstWaiterIndex {
  readonly #claims = new OrderedIndex<number, Claim>((claim) => claim.order, (left, right) => left - right)

  /** Adds a new waiter to the index if it is first in its queue. Called when the waiter's deadline is set. */
  begin(claim: Claim): void {
    if (claim.lock.firstWaiting === claim) this.#claims.add(claim)
  }

  /** Updates the index after a waiter of this lock was granted or removed. `before` is the previous first waiter. */
  move(before: Claim | undefined, { firstWaiting }: Claim["lock"]): void {
    if (before === firstWaiting) return
    if (before !== undefined && waits(before)) this.#claims.remove(before.order)
    if (firstWaiting !== undefined && waits(firstWaiting)) this.#claims.add(firstWaiting)
  }

  /** When the longest current wait began. */
  waitingSince(): { readonly waitingSince: number } | undefined {
    const longest = this.#claims.first
    return longest && { waitingSince: longest.since }
  }

  /** Iterates over the first waiter of each queue, from the longest wait to the shortest. */
  from(order: number): Iterable<Claim> {
    return this.#claims.from(order)
  }
}

const waits = ({ deadline }: Claim): boolean => deadline !== Infinity
