/**
 * A call is one operation that awaits its outcome. The dispatcher retries it, across links and nodes, until it is
 * settled.
 */
import type { SessionId } from "../../api/Fields.ts"
import type { Operation, Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"

export type CallResult = Outcome | TimedOut

export interface TimedOut {
  readonly _tag: "TimedOut"
  /** The last problem that a node reported, if any. */
  readonly problem: Problem | null
  /** Whether the client was connected to a node that could have responded. */
  readonly isConnected: boolean
}

/** What the dispatcher needs to know about the session of a call. */
export interface CallSession {
  /** Null until the session is open. Its calls are not sent before then. */
  readonly id: SessionId | null
  readonly ttlMillis: number
  /** The node may discard the outcomes of all requests up to this sequence number. */
  readonly seqDone: number
  /** Why the session is not open yet, if a node has reported a reason. */
  readonly openProblem: Problem | null
  /** Whether an attempt to open the session has failed and none has succeeded yet. */
  readonly isRetryingOpen: boolean
}

export interface CallOptions {
  /** Null for a call that opens a session or needs none. */
  readonly session: CallSession | null
  /** Builds the operation for one attempt. */
  readonly operation: (id: number, now: number) => Operation
  /** Called once, with the result. */
  readonly settle: (result: CallResult) => void
  /** When the call times out, on the lease clock. */
  readonly deadline: number
  /** Whether the call waits for a lock, so that the node may take arbitrarily long to respond. */
  readonly isBlocking: boolean
  /** Holds the call back while it returns false. Call `Dispatcher.resend` when that changes. */
  readonly canSend?: () => boolean
  readonly opensSession?: boolean
  /** Whether no node will report the timeout, so that the client must enforce the deadline without a grace period. */
  readonly hasLocalDeadline?: () => boolean
  /** When to resend the call once with additional details, even though nothing has failed. */
  readonly updateAt?: number
  /** The rejections that cause a retry instead of settling the call. */
  readonly retryOn?: ReadonlySet<Problem["_tag"]>
  /** Called for each rejection in `retryOn`. Retries take time, so no caller should keep waiting for them. */
  readonly onRejected?: () => void
  /** Whether the call releases a grant or removes a waiter. Such calls continue while the client closes. */
  readonly isCleanup?: boolean
}

export interface Call extends CallOptions {
  /** The ID of the latest attempt. */
  id: number
  /** When the latest attempt was sent; -1 before the first. */
  sentAt: number
  /** When to retry after a rejection; `Infinity` while an attempt is in flight. */
  retryAt: number
  /** Whether the call was resent at `updateAt`. */
  isUpdated: boolean
  /** The last transient problem that a node reported. */
  problem: Problem | null
  /** Set if a node rejected the access key. That fails the call only if the program has no newer key. */
  authFailure: Problem | null
}
