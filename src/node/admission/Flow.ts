/**
 * The unit of fairness in the admission queue: one connection, or all requests of one plain HTTP client.
 */

/** A client with flow control keeps most of its backlog to itself, so its queue at the node is often empty. */
export const backlogMemoryMillis = 5_000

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
  /** The number of sessions that the current `SessionRefusal` has rejected; 0 outside of one. */
  refusedSessions = 0
  /** When the flow last had several acquires or opens in the queue. */
  backloggedAtMillis = -Infinity
  /** Whether its latest input has waited long to be read, and no report has included that yet. */
  isReadLate = false

  constructor({ resends } = { resends: false }) {
    this.resends = resends
  }

  /**
   * Returns the backlog that limits the client's acquire window. Refused sessions and late input count too, or the
   * client would send all its acquires to be rejected, or to delay its renewals in the socket.
   */
  reportBacklog(): number {
    const backlog = Math.max(this.queuedAcquires + this.refusedSessions, this.isReadLate ? 1 : 0)
    this.isReadLate = false
    return backlog
  }

  /** Whether the flow has no part in a backlog. */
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
