/**
 * The waiters of one lock, grouped by what they ask for: shared access, or a number of permits. Whether a waiter fits
 * with the holders depends only on that, so the first waiter that does not fit is the first of its group. The index
 * is derived from the waiters, so snapshots omit it.
 */
import { OrderedIndex } from "../data/OrderedIndex.ts"
import type { Claim } from "./Claim.ts"

export class WaitersByDemand {
  readonly #groups = new Map<number, Group>()

  constructor(firstWaiting: Claim | undefined) {
    for (let claim = firstWaiting; claim !== undefined; claim = claim.next) this.add(claim)
  }

  add(claim: Claim): void {
    const group: Group = this.#groups.get(demandOf(claim)) ?? new OrderedIndex(({ order }) => order, (a, b) => a - b)
    this.#groups.set(demandOf(claim), group)
    group.add(claim)
  }

  remove(claim: Claim): void {
    const group = this.#groups.get(demandOf(claim))!
    group.remove(claim.order)
    if (group.first === undefined) this.#groups.delete(demandOf(claim))
  }

  /** The first waiter of each group. */
  firsts(): ReadonlyArray<Claim> {
    return Array.from(this.#groups.values(), ({ first }) => first!)
  }
}

type Group = OrderedIndex<number, Claim>

const demandOf = ({ mode, take }: Claim): number => mode === "shared" ? 0 : take
