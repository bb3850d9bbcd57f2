/**
 * The wait-for index for deadlock detection. For each grant, it lists the acquires in which the holder is waiting for
 * other locks. The index is derived from the waiters, so snapshots omit it.
 */
import type { Claim } from "./Claim.ts"

export class WaitForIndex {
  readonly #byToken = new Map<number, ReadonlyArray<Claim>>()

  /** Indexes a waiter. Call it when the acquire starts waiting, or after its `holding` list has changed. */
  add(claim: Claim): void {
    for (const { token } of claim.params.holding ?? noLocks) {
      const others = this.#byToken.get(token) ?? noWaiters
      if (!others.includes(claim)) this.#byToken.set(token, [...others, claim])
    }
  }

  /** Removes a waiter from the index. Call it when the acquire stops waiting. */
  remove(claim: Claim): void {
    for (const { token } of claim.params.holding ?? noLocks) {
      const others = this.#byToken.get(token)?.filter((other) => other !== claim) ?? noWaiters
      if (others.length === 0) this.#byToken.delete(token)
      else this.#byToken.set(token, others)
    }
  }

  /** Returns the acquires in which the given grant's holder is waiting for other locks, in creation order. */
  of({ lock, token }: Claim): ReadonlyArray<Claim> {
    const waiting = this.#byToken.get(token!)
    if (waiting === undefined) return noWaiters
    const keeps = (claim: Claim) =>
      claim.params.holding!.some((kept) => kept.token === token && kept.name === lock.name)
    return waiting.filter(keeps).toSorted((left, right) => left.order - right.order)
  }
}

const noLocks: NonNullable<Claim["params"]["holding"]> = []
const noWaiters: ReadonlyArray<Claim> = []
