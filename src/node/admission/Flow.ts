/**
 * The unit of fairness in the admission queue: one connection, or all requests of one plain HTTP client.
 */

/** A client with flow control keeps most of its backlog to itself, so its queue at the node is often empty. */
export const backlogMemoryMillis = 5_000

/** A read is late after this delay, and then counts as a backlog for the same time. */
export const lateReadMillis = 100

export class Flow {
  /** Whether the client resends a request that stays unanswered, and retries after `overloaded`. */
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
  /** The number of sessions that the current `SessionRejection` has rejected; 0 outside of one. */
  rejectedSessions = 0
  /** When the flow last had several acquires or opens in the queue. */
  backloggedAtMillis = -Infinity
  /** When its input was last read late. */
  readLateAtMillis = -Infinity

  constructor({ resends } = { resends: false }) {
    this.resends = resends
  }

  /**
   * The backlog that limits the client's acquire window. Rejected sessions and a late read count too, because further
   * acquires would be rejected, or would delay the client's renewals in the socket.
   */
  reportedBacklog(nowMillis: number): number {
    const isReadLate = nowMillis - this.readLateAtMillis < lateReadMillis
    return Math.max(this.queuedAcquires + this.rejectedSessions, isReadLate ? 1 : 0)
  }

  /** Whether the flow has had no recent backlog. */
  isQuiet(nowMillis: number): boolean {
    return nowMillis - this.backloggedAtMillis >= backlogMemoryMillis
  }

  close(state: "detached" | "gone"): void {
    this.state = state
  }
}

/** The origin of a request. The node's own requests have no flow. */
export interface Sender {
  readonly flow?: Flow | undefined
  /** Shortens the time for which a wait may be queued. */
  readonly queueMillisMax?: number | undefined
  /** Called when the request leaves the queue. If the result is false, the request is dropped without an outcome. */
  mayProceed?(): boolean
}
