/**
 * Serializes the acquires and releases of one explicit owner for one lock in one session. The cluster treats them as a
 * single claim, so the client sends one attempt at a time, and all handles share one grant, which ends when the first
 * of them is released.
 *
 * An acquire without an explicit owner gets a unique one and needs none of this.
 */
import { BriefMap } from "../../data/BriefMap.ts"
import type { AcquireAttempt } from "./AcquireAttempt.ts"
import type { AcquireRequest } from "./AcquireRequest.ts"
import type { Handle } from "./ClientSession.ts"

/** The claims of one session, by lock and owner. A claim is removed when it has no attempts and no handles left. */
export class OwnedClaims {
  readonly #claims = new BriefMap<string, OwnedClaim>()

  has(name: string, owner: string): boolean {
    return this.#claims.has(keyOf(name, owner))
  }

  getOrCreate(name: string, owner: string): OwnedClaim {
    const key = keyOf(name, owner)
    const existing = this.#claims.get(key)
    if (existing !== undefined) return existing
    const claim = new OwnedClaim(() => this.#claims.delete(key))
    this.#claims.set(key, claim)
    return claim
  }
}

const keyOf = (name: string, owner: string): string => JSON.stringify([name, owner])

export class OwnedClaim {
  readonly #onEmpty: () => void
  #current: AcquireAttempt | null = null
  readonly #queued = new Set<AcquireAttempt>()
  /** The handles whose lock is still held. */
  readonly #held = new Set<Handle>()
  /** The number of unreleased handles, including lost ones. */
  #unreleased = 0
  #releasesInFlight = 0
  /** The highest token released so far. A delayed response may still report it, or a lower one, as granted. */
  #releasedToken = 0

  constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty
  }

  /** Whether this owner is in the lock's queue. A non-blocking acquire would remove it. */
  get isWaiting(): boolean {
    return this.#current?.isWaiting === true
  }

  get isHeld(): boolean {
    return this.#held.size > 0
  }

  /** Finds an undecided attempt that this request can share. */
  attemptFor(request: AcquireRequest): AcquireAttempt | undefined {
    if (this.#current?.satisfies(request) === true) return this.#current
    for (const attempt of this.#queued) if (attempt.satisfies(request)) return attempt
    return undefined
  }

  addAttempt(attempt: AcquireAttempt): void {
    this.#queued.add(attempt)
    this.#advance()
  }

  /** Called when the attempt is decided and has no request in flight. */
  removeAttempt(attempt: AcquireAttempt): void {
    this.#queued.delete(attempt)
    if (this.#current === attempt) this.#current = null
    this.#advance()
  }

  isCurrent(attempt: AcquireAttempt): boolean {
    return this.#current === attempt
  }

  /** Whether another handle holds the same grant. */
  isShared(handle: Handle): boolean {
    for (const other of this.#held) if (other !== handle && other.grant.token === handle.grant.token) return true
    return false
  }

  hasReleased(token: number): boolean {
    return token <= this.#releasedToken
  }

  addHandle(handle: Handle): void {
    this.#held.add(handle)
    this.#unreleased += 1
  }

  handleLost(handle: Handle): void {
    this.#held.delete(handle)
    this.#advance()
  }

  /** Lost handles count too, because releasing one may still end the grant in the cluster. */
  handleReleased(): void {
    this.#unreleased -= 1
    this.#advance()
  }

  /** Reports the grant as lost to all of its handles, before the cluster has responded to the release. */
  beginRelease(token: number): void {
    this.#releasesInFlight += 1
    this.#releasedToken = Math.max(this.#releasedToken, token)
    for (const handle of this.#held) if (handle.grant.token === token) handle.lose("released")
  }

  endRelease(): void {
    this.#releasesInFlight -= 1
    this.#advance()
  }

  // An attempt waits for releases in flight. If it overtook one, it would get the grant that is about to end.
  #advance(): void {
    if (this.#current !== null || this.#releasesInFlight > 0) return
    const [next] = this.#queued
    if (next === undefined) return this.#unreleased === 0 ? this.#onEmpty() : undefined
    this.#queued.delete(next)
    this.#current = next
    next.resend()
  }
}
