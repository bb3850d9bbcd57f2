/**
 * The wait-for index for deadlock detection. For each grant, it lists the acquires in which the holder is waiting for
 * other locks. The index is derived from the waiters, so snapshots omit it.
 */
import type { Claim } from "./Claim.ts"

export class WaitForIndex {
  /** Most holders wait in a single acquire, for which a set would waste memory. */
  readonly #byToken = new Map<number, Claim | Set<Claim>>()

  /** Indexes a waiter. Call it when the acquire starts waiting, or after its `holding` list has changed. */
  add(claim: Claim): void {
    for (const { token } of claim.params.holding ?? noLocks) {
      const known = this.#byToken.get(token)
      if (known instanceof Set) known.add(claim)
      else this.#byToken.set(token, known === undefined ? claim : new Set([known, claim]))
    }
  }

  /** Removes a waiter from the index. Call it when the acquire stops waiting. */
  remove(claim: Claim): void {
    for (const { token } of claim.params.holding ?? noLocks) {
      const known = this.#byToken.get(token)
      const wasLast = known instanceof Set ? known.delete(claim) && known.size === 0 : known === claim
      if (wasLast) this.#byToken.delete(token)
    }
  }

  /** Returns the acquires in which the given grant's holder is waiting for other locks, in creation order. */
  of({ lock, token }: Claim): ReadonlyArray<Claim> {
    const waiting = this.#byToken.get(token!)
    if (waiting === undefined) return noWaiters
    const keeps = (claim: Claim) =>
      claim.params.holding!.some((kept) => kept.token === token && kept.name === lock.name)
    if (!(waiting instanceof Set)) return keeps(waiting) ? [waiting] : noWaiters
    return [...waiting].filter(keeps).toSorted((left, right) => left.order - right.order)
  }
}

const noLocks: NonNullable<Claim["params"]["holding"]> = []
const noWaiters: ReadonlyArray<Claim> = []
