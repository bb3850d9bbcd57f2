/**
 * Lets the renewals from all nodes share a log entry. Each node batches its own renewals (`RenewalBatcher.ts`), but
 * every batch would still cost a sync on every node.
 *
 * The leader paces entries that contain only renewals at the same rate as the batches, which delays a renewal by at
 * most one more interval. Deferred renewals precede the next request of any other kind, and replace a due tick.
 */
import { isLeading, type RaftState } from "../../raft/RaftState.ts"
import type { Pending, Requests } from "./PendingRequests.ts"
import { isRenewal, type RenewalPace } from "./RenewalPace.ts"

export class RenewalMerger {
  readonly #requests: Pick<Requests, "isUnsent">
  readonly #pace: RenewalPace
  // A set, because the periodic retries include the deferred requests, which are still unsent.
  #deferred = new Set<Pending>()

  constructor(requests: Pick<Requests, "isUnsent">, pace: RenewalPace) {
    this.#requests = requests
    this.#pace = pace
  }

  /** Moves the leader's next tick earlier, to when the deferred renewals are due. */
  advanceTick(state: RaftState, tickAtMillis: number | null): number | null {
    // A diverged node routes nothing, so its timer would fire continuously.
    if (this.#deferred.size === 0 || state.isDiverged) return tickAtMillis
    return Math.min(tickAtMillis ?? Infinity, this.#pace.dueAtMillis)
  }

  /** Takes the new requests of a turn, and returns the requests to route in this turn. */
  next(state: RaftState, arrived: ReadonlyArray<Pending>, isTickDue: boolean): ReadonlyArray<Pending> {
    if (arrived.length === 0 && this.#deferred.size === 0) return arrived
    if (isLeading(state) && arrived.every(this.#isNewRenewal)) {
      for (const pending of arrived) this.#pace.add(pending)
      if (!isTickDue && !this.#pace.isDue()) {
        for (const pending of arrived) this.#deferred.add(pending)
        return []
      }
      this.#pace.take()
    }
    if (this.#deferred.size === 0) return arrived
    const deferred = [...this.#deferred].filter(this.#isNewRenewal)
    this.#deferred = new Set()
    this.#pace.clear()
    return [...new Set([...deferred, ...arrived])]
  }

  readonly #isNewRenewal = (pending: Pending): boolean => isRenewal(pending) && this.#requests.isUnsent(pending)
}
