/**
 * An index of the first waiter in each queue, which finds the longest wait overall without a scan. It is derived from
 * the claims, so snapshots omit it.
 *
 * Every new claim passes through the queue, but only a claim that actually waits has a deadline and is indexed. An
 * immediate grant therefore costs nothing here.
 */
import { OrderedIndex } from "../data/OrderedIndex.ts"
import type { Claim } from "./Claim.ts"

export class Fronts {
  readonly #claims = new OrderedIndex<number, Claim>((claim) => claim.order, (left, right) => left - right)

  /** Call when a claim gets its wait deadline. */
  begin(claim: Claim): void {
    if (claim.lock.firstWaiting === claim) this.#claims.add(claim)
  }

  /** Call when a claim of this lock was granted or removed. `before` is the previous first waiter. */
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

  /** Iterates from the longest wait to the shortest. */
  from(order: number): Iterable<Claim> {
    return this.#claims.from(order)
  }
}

const waits = ({ deadline }: Claim): boolean => deadline !== Infinity
