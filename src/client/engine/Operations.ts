/**
 * Translates an acquire into an operation of the client protocol.
 */
import type { Acquire } from "../../api/rpc/Conversation.ts"
import { type AcquireRequest, waitMillisMax } from "./AcquireRequest.ts"

/** Most locks are granted before this. From then on the client also sends which locks its caller keeps. */
export const soonMillis = 1_000

/** The most that a node accepts. */
const keptMax = 64

/** The locks that the caller keeps, once the acquire has waited for long enough. */
export const keptBy = ({ heldLocks }: AcquireRequest, waitedMillis: number): Pick<Acquire, "holding"> | undefined => {
  if (heldLocks === undefined || waitedMillis < soonMillis) return undefined
  const holding = heldLocks().slice(0, keptMax)
  return holding.length === 0 ? undefined : { holding }
}

export const operationOf = (
  { name: lock, traceparent, params }: AcquireRequest,
  attempt: Pick<Acquire, "id" | "seq" | "owner" | "waitMs" | "holding">
): Acquire => ({
  _tag: "Acquire",
  lock,
  ...attempt,
  ...params,
  ...(traceparent === undefined ? undefined : { traceparent })
})

/** The wait to ask a node for: whole milliseconds, and no longer than a node allows. */
export const waitOf = (millis: number): number => Math.ceil(Math.max(1, Math.min(millis, waitMillisMax)))
