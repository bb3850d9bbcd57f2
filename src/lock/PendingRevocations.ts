/**
 * Pending force-releases, indexed by session so that a renewal finds its revocation notices without a scan. The index
 * is derived from the grants, so snapshots omit it.
 */
import type { Claim } from "./Claim.ts"
import type { Session } from "./Session.ts"

export class PendingRevocations {
  readonly #bySession = new Map<Session, Set<Claim>>()

  add(claim: Claim): void {
    const claims = this.#bySession.get(claim.session)
    if (claims === undefined) this.#bySession.set(claim.session, new Set([claim]))
    else claims.add(claim)
  }

  remove(claim: Claim): void {
    const claims = this.#bySession.get(claim.session)
    if (claims?.delete(claim) === true && claims.size === 0) this.#bySession.delete(claim.session)
  }

  /** The session's grants with a pending notice, in creation order; undefined if there are none. */
  of(session: Session): ReadonlyArray<Claim> | undefined {
    const claims = this.#bySession.get(session)
    return claims && [...claims].toSorted((left, right) => left.order - right.order)
  }
}
