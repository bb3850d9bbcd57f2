/**
 * Decides what happens to an acquire when its caller stops waiting for the reply. Callers report only the reason.
 *
 * A withdrawal also ends a grant. An acquire must therefore never be withdrawn if its client can learn of the grant in
 * another way, or two clients could hold the lock.
 */

export type CancelReason =
  /** The caller no longer needs the reply, for example because its RPC stream closed. The client may reconnect. */
  | "detached"
  /** The client's WebSocket closed before a grant was sent on it, and the grace period has ended. */
  | "not-resumed"
  /** A long-poll request ended. The client's next request takes over the queue position. */
  | "poll-ended"
  /** The client closed the request to which the acquire is tied. */
  | "disconnected"
  /** The caller lost its permission for the lock. */
  | "denied"
  /** The node cannot determine whether the acquire was committed. */
  | "outcome-unknown"

/** The handle of a started operation. Canceling stops the reply, and affects the cluster only for an acquire. */
export type Cancel = (reason: CancelReason) => void

export type CancelAction =
  /** The waiter stays queued, and this node continues to check its permission until the acquire completes. */
  | "watch"
  /** The waiter stays queued, and this node drops the request. */
  | "forget"
  /** The waiter leaves the queue. If the lock was granted in the meantime, the grant remains. */
  | "dequeue"
  /** The waiter leaves the queue. If the lock was granted in the meantime, the grant ends. */
  | "withdraw"

export interface AcquireFacts {
  /** Whether the acquire opens its own session, whose ID the client learns only from the reply. */
  readonly isImplicit: boolean
  /** Whether the client can find out if it got the lock, by reading the lock or by retrying. */
  readonly keepsGrant: boolean
  /** Whether this node is shutting down. Default: false. */
  readonly isDraining?: boolean
}

export const cancelActionFor = (reason: CancelReason, facts: AcquireFacts): CancelAction => {
  const { isDraining = false, isImplicit, keepsGrant } = facts
  // A client that knows its session resumes the wait on another node when this node shuts down.
  const withdrawal = isDraining && !isImplicit ? "forget" : "withdraw"
  switch (reason) {
    case "detached":
      return "watch"
    case "poll-ended":
      return "forget"
    case "not-resumed":
    case "disconnected":
      return keepsGrant ? "forget" : withdrawal
    case "denied":
      return keepsGrant ? "dequeue" : withdrawal
    case "outcome-unknown":
      // Without the session ID, the client could neither retry nor release the lock.
      return isImplicit && !keepsGrant ? "withdraw" : "forget"
  }
}
