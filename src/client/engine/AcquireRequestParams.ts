/**
 * The validated parameters of one acquire.
 */
import type { AcquireFields } from "../../api/rpc/StreamProtocol.ts"

/** A lock and its fencing token. */
export interface LockRef {
  readonly name: string
  readonly token: number
}

/** The maximum number of held locks that an acquire can report for deadlock detection. */
export const heldLocksMax = 64

/** Returns the locks that the caller holds at the time of the call. */
export type GetHeldLocks = () => ReadonlyArray<LockRef>

export interface AcquireRequest {
  readonly name: string
  readonly ttlMillis: number
  /** How long to wait for the lock. With null, the acquire fails immediately if the lock is held. May be `Infinity`. */
  readonly waitMillis: number | null
  readonly owner: string | null
  /** The parameters that are sent to the node unchanged. */
  readonly params: AcquireFields
  /** The progress timeout. The lock gets a dedicated session, which is renewed only while the work calls `beat`. */
  readonly progressMillis?: number | undefined
  /** The minimum hold, measured from the grant. The lock gets a dedicated session. */
  readonly atLeastMillis?: number | undefined
  /** The locks that the caller holds while it waits, for deadlock detection. */
  readonly heldLocks?: GetHeldLocks | undefined
  /** The locks of the enclosing blocks, which differ from `heldLocks` if the caller has specified `holding`. */
  readonly enclosingLocks?: GetHeldLocks | undefined
  /** Whether the work may run under the lock of an enclosing block. */
  readonly isReentrant?: boolean | undefined
  /** A warning to log, about an option that probably does not do what the caller expects. */
  readonly warning?: string | undefined
  /** The W3C Trace Context header that makes the nodes' spans children of the caller's span. */
  readonly traceparent?: string | undefined
}

/** The longest wait that a node accepts in one request. */
export const waitMillisMax = 3_600_000
