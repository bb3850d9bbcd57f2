/**
 * The unit of fairness in the admission queue: one connection, or all requests of one plain HTTP client.
 */
import type { Tracer } from "effect"

/** A client without a backlog can have two acquires or opens queued, such as an open and that of an idle session. */
export const quietRequestsMax = 2

/** A client with flow control keeps most of its backlog to itself, so its queue at the node is often empty. */
export const backlogMemoryMillis = 5_000

/** A read is late after this delay, and then counts as a backlog for the same time. */
export const lateReadMillis = 100

/** A rejected session counts as a backlog until its client has retried, which it does after a second. */
export const rejectionMemoryMillis = 2_000

export class Flow {
  /** Whether the client resends an overdue request to another node, and retries after `overloaded`. */
  readonly resends: boolean
  /**
   * After its connection has closed, a flow is `gone` if the node withdraws its acquires, and `detached` if they
   * proceed.
   */
  state: "open" | "detached" | "gone" = "open"
  /** The number of requests that are in the queue. */
  queued = 0
  /** How many of them are new acquires or opens. */
  queuedAcquires = 0
  /** The total number of requests that the queue has rejected. */
  rejected = 0
  /** When the flow last had more than `quietRequestsMax` of them in the queue. */
  backloggedAtMillis = -Infinity
  /** When its input was last read late. */
  readLateAtMillis = -Infinity
  /** The sessions that `SessionRejection` has recently rejected, and when it last did so. */
  #rejectedSessions = 0
  #sessionRejectedAtMillis = -Infinity

  constructor({ resends } = { resends: false }) {
    this.resends = resends
  }

  /**
   * The backlog that limits the client's acquire window. Rejected sessions and a late read count too, because further
   * acquires would be rejected, or would delay the client's renewals in the socket.
   */
  reportedBacklog(nowMillis: number): number {
    const isReadLate = nowMillis - this.readLateAtMillis < lateReadMillis
    return Math.max(this.queuedAcquires + this.#rejectedSessionsAt(nowMillis), isReadLate ? 1 : 0)
  }

  sessionRejected(nowMillis: number): void {
    this.#rejectedSessions = this.#rejectedSessionsAt(nowMillis) + 1
    this.#sessionRejectedAtMillis = nowMillis
  }

  /** Whether the flow has had no recent backlog, and another acquire or open would not create one. */
  isQuiet(nowMillis: number): boolean {
    return this.queuedAcquires < quietRequestsMax && nowMillis - this.backloggedAtMillis >= backlogMemoryMillis
  }

  close(state: "detached" | "gone"): void {
    this.state = state
  }

  #rejectedSessionsAt(nowMillis: number): number {
    return nowMillis - this.#sessionRejectedAtMillis < rejectionMemoryMillis ? this.#rejectedSessions : 0
  }
}

/** The origin of a request. The node's own requests have no flow. */
export interface Sender {
  readonly flow?: Flow | undefined
  /** The parent of the request's spans. */
  readonly parent?: Tracer.AnySpan | undefined
  /** Exempts a renewal from the routine pace of `RenewalPace.ts`. */
  readonly isPrompt?: boolean
  /** Shortens the time for which a wait may be queued. */
  readonly queueMillisMax?: number | undefined
  /** Called when the request leaves the queue. If the result is false, the request is dropped without an outcome. */
  mayProceed?(): boolean
}
