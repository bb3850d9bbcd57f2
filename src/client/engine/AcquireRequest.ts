/**
 * What one acquire asks for, with its options checked.
 */
import type { Wish } from "../../api/rpc/Conversation.ts"
import type { GetHeldLocks } from "../EnclosingLocks.ts"

export interface AcquireRequest {
  readonly name: string
  readonly ttlMillis: number
  /** How long to wait. With null it fails at once; with `Infinity` it waits for ever. */
  readonly waitMillis: number | null
  readonly owner: string | null
  readonly params: Wish
  /** The lock has a session of its own, which is renewed only while its work calls `beat` this often. */
  readonly progressMillis?: number | undefined
  /** The lock has a session of its own, and stays taken for so long from its grant when its work has ended. */
  readonly atLeastMillis?: number | undefined
  /** Returns the locks that the caller keeps while it waits. */
  readonly heldLocks?: GetHeldLocks | undefined
  /** Describes an option that probably does not do what the caller expects. */
  readonly warning?: string | undefined
  /** The parent of the nodes' spans (W3C Trace Context). */
  readonly traceparent?: string | undefined
}

/** The longest wait that a node accepts in one request. */
export const waitMillisMax = 3_600_000
