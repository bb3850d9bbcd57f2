/**
 * Serializes the acquires and releases of one lock by one explicit owner within a session. The cluster treats that
 * owner as a single holder or waiter (a claim), so the client sends one acquire at a time. All handles share one grant,
 * which ends when any handle is released.
 *
 * An acquire without an explicit owner gets a unique owner, and does not use this module.
 */
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { Handle } from "./Handle.ts"

/** What a claim needs to know about an acquire attempt. */
interface Attempt {
  readonly isWaiting: boolean
  readonly resend: () => void
  readonly retryWithdrawal: () => void
  readonly reject: (problem: Problem) => void
}

/**
 * One session's `PerOwnerSerializer` objects, by lock and owner. An entry is removed when it has no attempts or
 * handles.
 */
export class OwnedClaims {
  readonly #claims = new ShortLivedMap<string, PerOwnerSerializer>()

  has(name: string, owner: string): boolean {
    return this.#claims.has(keyOf(name, owner))
  }

  getOrCreate(name: string, owner: string): PerOwnerSerializer {
    const key = keyOf(name, owner)
    const existing = this.#claims.get(key)
    if (existing !== undefined) return existing
    const claim = new PerOwnerSerializer(() => this.#claims.delete(key))
    this.#claims.set(key, claim)
    return claim
  }
}

const keyOf = (name: string, owner: string): string => JSON.stringify([name, owner])

export class PerOwnerSerializer {
  readonly #onEmpty: () => void
  #current: Attempt | null = null
  readonly #queued = new Set<Attempt>()
  /** The handles whose lock is still held. */
  readonly #held = new Set<Handle>()
  /** The handles that have not been released, including those whose lock was lost. */
  readonly #unreleased = new Set<Handle>()
  #releasesInFlight = 0
  /** The highest fencing token released so far. A delayed grant response with this token or a lower one is stale. */
  #releasedToken = 0

  constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty
  }

  /** Whether this owner is waiting in the lock's queue. A non-blocking acquire would cancel that wait. */
  get isWaiting(): boolean {
    return this.#current?.isWaiting === true
  }

  get isHeld(): boolean {
    return this.#held.size > 0
  }

  /** The pending attempts, in the order in which they are sent. */
  get attempts(): ReadonlyArray<Attempt> {
    return this.#current === null ? [...this.#queued] : [this.#current, ...this.#queued]
  }

  addAttempt(attempt: Attempt): void {
    this.#queued.add(attempt)
    this.#current?.retryWithdrawal()
    this.#advance()
  }

  /** Removes an acquire attempt that has finished and has no request in flight. */
  removeAttempt(attempt: Attempt): void {
    this.#queued.delete(attempt)
    if (this.#current === attempt) this.#current = null
    this.#advance()
  }

  isCurrent(attempt: Attempt): boolean {
    return this.#current === attempt
  }

  /** Fails the attempts that wait behind a rejected withdrawal. They would otherwise never report the rejection. */
  rejectQueued(problem: Problem): void {
    for (const attempt of Array.from(this.#queued)) attempt.reject(problem)
  }

  /** Whether a handle of this grant has not been released. The holder of a lost handle may still be stopping. */
  isInUse(token: number, except?: Handle): boolean {
    for (const other of this.#unreleased) if (other !== except && other.grant.token === token) return true
    return false
  }

  hasReleased(token: number): boolean {
    return token <= this.#releasedToken
  }

  addHandle(handle: Handle): void {
    this.#held.add(handle)
    this.#unreleased.add(handle)
  }

  handleLost(handle: Handle): void {
    this.#held.delete(handle)
    this.#advance()
  }

  /** Records the release of a handle. Lost handles are counted too, as their release may still end the grant. */
  handleReleased(handle: Handle): void {
    this.#unreleased.delete(handle)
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

  // An acquire waits for releases in flight. If it overtook a release, it would get the grant that is about to end.
  #advance(): void {
    if (this.#current !== null || this.#releasesInFlight > 0) return
    const [next] = this.#queued
    if (next === undefined) return this.#unreleased.size === 0 ? this.#onEmpty() : undefined
    this.#queued.delete(next)
    this.#current = next
    next.resend()
  }
}
