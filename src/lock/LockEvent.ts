/**
 * Lock events: grants, ends of grants, and claims that start or stop waiting.
 *
 * An entry produces the same events in the same order on every node and in every replay. Events do not identify
 * sessions, and no rule depends on them, so the caller that applies an entry may ignore them.
 */
import type { Notice } from "./Claim.ts"
import type { EndReason } from "./EndReason.ts"
import type { FencingToken, LockMode, LockName, Owner } from "./Identifiers.ts"

export interface LockEvent {
  /** `changed` reports a new value. It is internal to the node, which uses it to notify observers of the lock. */
  readonly kind: "granted" | "released" | "expired" | "queued" | "left" | "notice" | "changed"
  readonly lock: LockName
  readonly label: string
  readonly owner: Owner
  readonly mode: LockMode
  /** The token of the grant; null for a waiter. */
  readonly token: FencingToken | null
  /** Null when a grant or a wait begins. */
  readonly reason: EndReason | null
  /**
   * Depending on the kind: how long the claim waited, how long the grant was held, or how much time the holder has left
   * after a notice.
   */
  readonly millis: number
  /** The number of waiters after this event. */
  readonly queueLength: number
  /** The leader's wall-clock time in Unix milliseconds, or 0 if unknown. For display only. */
  readonly wallMillis: number
  /** For a force-release: who requested it, and why. */
  readonly notice?: Notice
  /** The client's authenticated account, if any. */
  readonly account?: string
}
