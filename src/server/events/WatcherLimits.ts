/**
 * Limits the number of watchers on a node, because each one uses a socket and some memory.
 *
 * One account may use at most half of the slots. A reserve lets operators diagnose the cluster when all other slots are
 * taken.
 */
export interface WatcherQuota {
  /** The watcher's account. Null for anonymous callers, to which the per-account limit does not apply. */
  readonly account: string | null
  readonly mayUseReserve: boolean
}

const slotsMax = 1_000
const reservedMax = 50

class Pool {
  readonly #countMax: number
  readonly #taken = new Map<string | null, number>()
  #count = 0

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  hasCapacity(account: string | null): boolean {
    return this.#count < this.#countMax && (account === null || this.#usedBy(account) < this.#countMax / 2)
  }

  take(account: string | null): () => void {
    this.#add(account, 1)
    return () => this.#add(account, -1)
  }

  #usedBy(account: string | null): number {
    return this.#taken.get(account) ?? 0
  }

  #add(account: string | null, delta: 1 | -1): void {
    this.#count += delta
    const count = this.#usedBy(account) + delta
    if (count === 0) this.#taken.delete(account)
    else this.#taken.set(account, count)
  }
}

export class WatcherLimits {
  readonly #general = new Pool(slotsMax)
  readonly #reserve = new Pool(reservedMax)

  hasCapacity({ account, mayUseReserve }: WatcherQuota): boolean {
    return this.#general.hasCapacity(account) || (mayUseReserve && this.#reserve.hasCapacity(account))
  }

  /** Takes a watcher slot, and returns a function that releases it. */
  take({ account, mayUseReserve }: WatcherQuota): () => void {
    const pool = mayUseReserve && !this.#general.hasCapacity(account) ? this.#reserve : this.#general
    return pool.take(account)
  }
}
