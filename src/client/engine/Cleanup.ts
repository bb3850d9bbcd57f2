/**
 * The retry policy for releases, withdrawals and requests that end a session. The end of the client's lease does not
 * end these requests, because sessions do not expire while the cluster has no leader.
 */
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { CallOptions, CallResult, CallSession } from "./PendingCall.ts"
import type { PendingCalls } from "./PendingCalls.ts"

/** A request, without its deadline and callback. */
type CleanupRequest = Omit<CallOptions, "deadline" | "settle">

/** How long a caller waits for the response to a release or `EndSession`. The request continues in the background. */
export const releaseMillisMax = 5_000

/** How long cleanup is retried beyond the TTL of a session that is over. */
export const outageMillisMax = 3_600_000

/** Whether an error means that a node or proxy did not process a release, so that nothing has been released. */
export const isUnprocessed = ({ _tag }: Problem): boolean =>
  _tag === "Unauthenticated" || _tag === "Forbidden" || _tag === "InvalidRequest"

const endSessionRequest = (session: CallSession): CleanupRequest => ({
  session,
  operation: (id) => ({ _tag: "EndSession", id }),
  isBlocking: false,
  retryOn: isUnprocessed
})

/**
 * Ends a session in the cluster, so that other clients need not wait for its TTL. Calls `done` once: on the first
 * response, or after `releaseMillisMax`.
 */
export const endSession = (calls: PendingCalls, session: CallSession, done: () => void = ignore): void => {
  const request = endSessionRequest(session)
  const { now } = calls
  let isDone = false
  const finish = () => {
    if (!isDone) done()
    isDone = true
  }
  const settle = ({ _tag }: CallResult) => {
    finish()
    if (_tag !== "TimedOut") return
    calls.submit({ ...request, deadline: now + session.ttlMillis + outageMillisMax, settle: ignore })
  }
  const deadline = now + Math.min(session.ttlMillis, releaseMillisMax)
  calls.submit({ ...request, deadline, settle, onRejected: finish })
}

/** Ends a session that the client has opened but will not use. It has no lease that could limit the timeouts. */
export const endSurplusSession = (calls: PendingCalls, id: SessionId): void => {
  const session = {
    id,
    ttlMillis: Infinity,
    lostAt: Infinity,
    seqDone: 0,
    openProblem: null,
    isRetryingOpen: false,
    renewEarly: ignore
  }
  calls.submit({ ...endSessionRequest(session), deadline: calls.now + outageMillisMax, settle: ignore })
}

const ignore = (): void => {}
