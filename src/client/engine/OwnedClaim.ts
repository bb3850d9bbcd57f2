/**
 * The acquires and grants of one named owner for one lock in one session. For the cluster they are a single claim. So
 * the client asks one question at a time, and all handles share one grant, which ends when the first of them is
 * released.
 *
 * If the caller names no owner, each acquire has its own, and needs none of this.
 */
import type { LossReason } from "../ClientErrors.ts"
import type { Asking } from "./AcquireAttempt.ts"
import type { AcquireRequest } from "./AcquireRequest.ts"

interface Handle {
  readonly facts: { readonly token: number }
  readonly lose: (reason: LossReason) => void
}

export class OwnedClaim {
  readonly #onEmpty: () => void
  readonly #next = new Set<Asking>()
  readonly #handles = new Set<Handle>()
  /** The latest token that was released. An older answer may still bring it, or an earlier one. */
  #givenBack = 0
  #current: Asking | null = null
  #releases = 0
  /** Handles that were not released yet, lost ones included. */
  #inHand = 0

  constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty
  }

  /** A question that is not decided, and whose answer is also one to this request. */
  questionFor(request: AcquireRequest): Asking | undefined {
    if (this.#current?.answers(request) === true) return this.#current
    for (const next of this.#next) if (next.answers(request)) return next
    return undefined
  }

  enter(question: Asking): void {
    this.#next.add(question)
    this.#proceed()
  }

  /** The question is decided, and no request of it is pending. */
  leave(question: Asking): void {
    this.#next.delete(question)
    if (this.#current === question) this.#current = null
    this.#proceed()
  }

  isTurnOf(question: Asking): boolean {
    return this.#current === question
  }

  /** Whether this owner is waiting. An acquire without a wait would take it out of the queue. */
  get isWaiting(): boolean {
    return this.#current?.isWaiting === true
  }

  get isHeld(): boolean {
    return this.#handles.size > 0
  }

  /** Whether another handle has the same grant. */
  isHeldBeside(one: Handle): boolean {
    for (const handle of this.#handles) if (handle !== one && handle.facts.token === one.facts.token) return true
    return false
  }

  hasGivenBack(token: number): boolean {
    return token <= this.#givenBack
  }

  add(handle: Handle): void {
    this.#handles.add(handle)
    this.#inHand += 1
  }

  /** A handle was released. For a lost one that matters too: its release may still end the grant in the cluster. */
  letGo(): void {
    this.#inHand -= 1
    this.#proceed()
  }

  remove(handle: Handle): void {
    this.#handles.delete(handle)
    this.#proceed()
  }

  /** One handle releases the grant. From now on it is lost for all handles, even before the cluster has answered. */
  releasing(token: number): void {
    this.#releases += 1
    this.#givenBack = Math.max(this.#givenBack, token)
    for (const handle of this.#handles) if (handle.facts.token === token) handle.lose("released")
  }

  /** The cluster has answered the release. */
  released(): void {
    this.#releases -= 1
    this.#proceed()
  }

  // An acquire waits for pending releases: if it overtook one, it would get the grant that is about to end.
  #proceed(): void {
    if (this.#current !== null || this.#releases > 0) return
    const [next] = this.#next
    if (next === undefined) return this.#inHand === 0 ? this.#onEmpty() : undefined
    this.#next.delete(next)
    this.#current = next
    next.proceed()
  }
}
