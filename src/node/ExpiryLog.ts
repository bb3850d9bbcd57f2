/**
 * The latest grants that ended without a release before their holders had finished, and the period for which none is
 * missing. They are kept apart from the other events, which would displace them within seconds.
 */
import type { LockEvent } from "../lock/LockEvent.ts"

export const expiriesKeptMax = 1_024

export class ExpiryLog {
  readonly #expiries: Array<LockEvent> = []
  readonly #now: () => number
  #count = 0
  #skippedAtMillis = -Infinity
  #evictedWallMillis = -Infinity

  /** `now` returns the monotonic time. */
  constructor(now: () => number) {
    this.#now = now
  }

  /** In no particular order. */
  get latest(): ReadonlyArray<LockEvent> {
    return this.#expiries
  }

  add(expiry: LockEvent): void {
    const slot = this.#count++ % expiriesKeptMax
    this.#evictedWallMillis = Math.max(this.#evictedWallMillis, this.#expiries[slot]?.wallMillis ?? -Infinity)
    this.#expiries[slot] = expiry
  }

  /** Records that a snapshot has replaced log entries, whose expiries are unknown. */
  skip(): void {
    this.#skippedAtMillis = this.#now()
  }

  /** How far back the log is complete; null if it has every expiry since the cluster was created. */
  coveredMillis(wallNow: number): number | null {
    const millis = Math.min(this.#now() - this.#skippedAtMillis, wallNow - this.#evictedWallMillis)
    return millis === Infinity ? null : Math.max(0, Math.floor(millis))
  }
}
