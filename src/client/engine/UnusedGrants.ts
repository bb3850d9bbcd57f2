/**
 * The grants that a session had when its lease ended. If the session is still renewed for running work, the grants
 * without work would never expire, so the client releases each one at the time at which it would have become free.
 *
 * The cluster's timers stop during an outage, so the client does not know that time. The first renewal that succeeds
 * after the lease gives an upper bound: without it, the session would have expired within one TTL.
 */
import type { Handle } from "./Handle.ts"

export class UnusedGrants {
  readonly #handles: Set<Handle>
  #expiredAt = Infinity

  constructor(handles: Iterable<Handle>) {
    this.#handles = new Set(handles)
  }

  /** Records that the session, without its latest renewal, would have expired by this time. */
  wouldExpireBy(time: number): void {
    this.#expiredAt = Math.min(this.#expiredAt, time)
  }

  delete(handle: Handle): void {
    this.#handles.delete(handle)
  }

  /** Removes and returns the grants that are due. A release has no lock-delay, so the client waits for that too. */
  takeDue(now: number, isInUse: (grant: Handle["grant"]) => boolean): ReadonlyArray<Handle["grant"]> {
    if (now < this.#expiredAt) return []
    const due = [...this.#handles].filter(({ grant }) =>
      now >= this.#expiredAt + (grant.params.lockDelayMs ?? 0) && !isInUse(grant)
    )
    for (const handle of due) this.#handles.delete(handle)
    return due.map(({ grant }) => grant)
  }
}
