/**
 * Explains why the serving node cannot serve requests, and what to do. The text comes from the readiness probe, which
 * needs no login: a node without a leader may be unable to verify one.
 */
import { queries } from "./Api.ts"
import { usePolling } from "./Polling.ts"

/** Undefined while the node is ready or gives no reason. Sends no requests unless `isNeeded` is true. */
export const useUnreadyReason = (isNeeded: boolean): string | undefined => {
  const { error, status } = usePolling(isNeeded ? queries.readiness : null, 2000)
  return status === 503 ? error : undefined
}
