/**
 * One operation that is not settled. The client sends it again, over other links and to other nodes, until it is
 * settled.
 */
import type { Operation, Outcome, Problem } from "../../api/rpc/Conversation.ts"
import type { ClientSession } from "./ClientSession.ts"
import type { Undecided } from "./Undecided.ts"

export type Settled = Outcome | TimedOut

export interface TimedOut {
  readonly _tag: "TimedOut"
  readonly problem: Problem | null
  /** Whether the client had a link to a node that could have answered. */
  readonly isLinked: boolean
}

export interface CallOptions {
  /** Null for a call that opens a session, or that asks about the node. */
  readonly session: ClientSession | null
  /** The operation to send now. */
  readonly operation: (id: number, now: number) => Operation
  /** Called once, with the outcome. */
  readonly settle: (settled: Settled) => void
  /** When the client gives it up, on the lease clock. */
  readonly deadline: number
  /** Whether the node may leave it unanswered for long, because it waits for a lock. */
  readonly waits: boolean
  /** Whether it may be sent already. If not, call `Engine.again` when it may. */
  readonly mayGo?: () => boolean
  /** Whether it opens a session. */
  readonly opens?: boolean
  /**
   * Whether the node was asked to wait beyond this deadline. Then the client itself has to notice when the deadline
   * has passed.
   */
  readonly outlasts?: () => boolean
  /** When to send it once more with further details, although nothing is wrong. */
  readonly moreAt?: number
  /** The refusals that do not settle it. */
  readonly undecided?: Undecided
  /** Called for each rejection in `undecided`. The retries take time, so no caller may keep waiting for them. */
  readonly onRejected?: () => void
  /** Whether it releases a grant or removes a waiter. Such a call continues while the client closes. */
  readonly isCleanup?: boolean
}

export interface Call extends CallOptions {
  /** The id of the latest attempt. */
  id: number
  /** When the latest attempt was sent; -1 before the first. */
  sentAt: number
  /** When to send it again, after a node has answered that it could not do it now. */
  retryAt: number
  isMoreSaid: boolean
  /** The last problem that a node reported. */
  problem: Problem | null
  /** A node refuses the client's key. That settles the call only if the program has no other key by now. */
  refusal: Problem | null
}

export const make = (options: CallOptions): Call => ({
  ...options,
  id: -1,
  sentAt: -1,
  retryAt: Infinity,
  isMoreSaid: false,
  problem: null,
  refusal: null
})
