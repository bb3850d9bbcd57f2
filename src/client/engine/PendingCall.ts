/**
 * A call is one operation that is waiting for its result. `PendingCalls` retries each call, across connections and
 * nodes, until the call completes or times out.
 */
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Operation, Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import type { Channel } from "./Channel.ts"

export type CallResult = Outcome | TimedOut

export interface TimedOut {
  readonly _tag: "TimedOut"
  /** The last error that a node returned for the call, if any. */
  readonly problem: Problem | null
  /** Whether the client was connected to a node that could have responded. */
  readonly isConnected: boolean
}

/** The session state that is needed in order to send a call. */
export interface CallSession {
  /** The session ID, or null until the session is open. The session's calls are not sent before then. */
  readonly id: SessionId | null
  readonly ttlMillis: number
  /** When the lease ends. */
  readonly lostAt: number
  /** The node may discard the outcomes of all requests up to this sequence number. */
  readonly seqDone: number
  /** The error that a node returned for the last attempt to open the session, if any. */
  readonly openProblem: Problem | null
  /** Whether an attempt to open the session has failed and none has succeeded yet. */
  readonly isRetryingOpen: boolean
  /** Sends a renewal ahead of schedule, unless one is pending. */
  readonly renewEarly: () => void
}

export interface CallOptions {
  /** The call's session. Null for a call that opens a session or does not need a session. */
  readonly session: CallSession | null
  /** Builds the operation for one attempt. */
  readonly operation: (id: number, now: number) => Operation
  /** Called exactly once, with the result of the call. */
  readonly settle: (result: CallResult) => void
  /** When the call times out, on the lease clock. */
  readonly deadline: number
  /** Whether the call waits for a lock, so that the node may take arbitrarily long to respond. */
  readonly isBlocking: boolean
  /** Marks the operations with their own rules. A duplicate of `free` may fail, so it is resent late. */
  readonly kind?: "acquire" | "open" | "renewal" | "free" | "ping" | undefined
  /** The call is not sent while this function returns false. Call `PendingCalls.resend` when it becomes true. */
  readonly canSend?: (() => boolean) | undefined
  /** Returns true if the node will not report a timeout. The client then enforces the deadline without extra time. */
  readonly hasLocalDeadline?: (() => boolean) | undefined
  /** The time at which the call is resent once, to give the node updated information for deadlock detection. */
  readonly updateAt?: number | undefined
  /** Selects the errors for which the call is retried instead of failed. */
  readonly retryOn?: ((problem: Problem) => boolean) | undefined
  /** Called when the call continues despite such an error or an expired lease, so that the caller can stop waiting. */
  readonly onRejected?: ((problem: Problem) => void) | undefined
  /** Whether the call releases a grant or removes a waiter. Such calls outlast the lease of an abandoned session. */
  readonly isCleanup?: boolean | undefined
}

export interface Call extends CallOptions {
  /** The ID of the latest attempt. */
  id: number
  /** When the latest attempt was sent, or the attempt that completed the call; -1 before the first. */
  sentAt: number
  /** The connection on which the latest attempt awaits its response, if any. */
  channel: Channel | null
  /** Attempts with lower IDs cannot complete the call. */
  validFromId: number
  /** How many older attempts are unanswered. */
  olderAttempts: number
  /** When the first attempt was sent, or the first since a node requested a delay. `Infinity` before that. */
  startedAt: number
  /** The transient errors in a row, and the connection of the latest. */
  failures: number
  failedOn: Channel | null
  /** How many attempts have failed with an error that `retryOn` selects. */
  rejections: number
  /** How many attempts are known to have had no effect, because a node responded with `Overloaded`. */
  overloads: number
  /** The time at which a rejected or delayed call is retried. `Infinity` while an attempt is in flight. */
  retryAt: number
  /** Whether the call is waiting in the outbox to be sent. */
  isInOutbox: boolean
  /** Whether the call was resent at `updateAt`. */
  isUpdated: boolean
  /** The last transient error that a node returned for the call. */
  problem: Problem | null
  /** Set if a node rejected the access key. The call then fails, unless the application has a newer key. */
  authFailure: Problem | null
}

/** A lease must not depend on the time to resume thousands of waits, and resends precede new calls. */
export const priorityOf = ({ isBlocking, kind, sentAt }: Call): number =>
  kind === "renewal" ? 0 : isBlocking || kind === "ping" ? 3 : sentAt >= 0 ? 1 : 2

/** Limits a delay, so that several attempts fit in a lease. */
export const withinLease = ({ session }: Call, millis: number): number =>
  Math.min(millis, (session?.ttlMillis ?? Infinity) / 6)

/** Whether the call is waiting for the `Retry-After` of an overloaded node. */
export const isThrottled = ({ channel, kind, problem, retryAt }: Call): boolean =>
  problem?._tag === "Overloaded" && kind !== "renewal" && channel === null && retryAt < Infinity
