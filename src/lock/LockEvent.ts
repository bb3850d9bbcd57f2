/**
 * Lock events: a lock is granted, a grant ends, or an acquire starts or stops waiting.
 *
 * A log entry produces the same events in the same order on every node and in every replay. Events do not identify
 * sessions. No locking rule depends on events, so the code that applies an entry may ignore them.
 */
import type { Notice } from "./Claim.ts"
import type { EndReason } from "./EndReason.ts"
import type { FencingToken, LockMode, LockName, Owner } from "./Identifiers.ts"

export interface LockEvent {
  /**
   * The event type. `changed` reports a new lock value, and is used only inside the node, to notify observers of the
   * lock.
   */
  readonly kind: "granted" | "released" | "expired" | "queued" | "left" | "notice" | "changed"
  readonly lock: LockName
  readonly label: string
  readonly owner: Owner
  readonly mode: LockMode
  /** The token of the grant; null for a waiter. */
  readonly token: FencingToken | null
  /** The reason why the grant or wait ended. Null for all other events. */
  readonly reason: EndReason | null
  /**
   * A duration that depends on the event type: how long the acquire waited, how long the lock was held, or how much
   * time the holder has left after a revocation notice.
   */
  readonly millis: number
  /** The number of waiters after this event. */
  readonly queueLength: number
  /** The leader's wall-clock time in Unix milliseconds, or 0 if unknown. For display only. */
  readonly wallMillis: number
  /** For a force-release: who requested it, and why. */
  readonly notice?: Notice
  /** Marks the expiry of a grant whose holder had finished, and which was kept only for its minimum hold. */
  readonly kept?: true
  /** The client's authenticated account, if any. */
  readonly account?: string
  readonly runKey?: string
  /** Marks a release that completed the run key. */
  readonly completed?: true
}
