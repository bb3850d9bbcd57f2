/**
 * The renewals that set a new TTL. One validates a minimum hold before the work, and another starts it afterward.
 */
import { SessionExpired } from "../../api/Problems.ts"
import type { Operation, Problem } from "../../api/rpc/StreamProtocol.ts"
import { unsupportedNode } from "../../api/SupportedReleases.ts"
import { isProxyRejection } from "../ClientErrors.ts"
import type { CallOptions, CallResult, CallSession } from "./PendingCall.ts"
import type { PendingCalls } from "./PendingCalls.ts"

type Renewal = Extract<Operation, { readonly _tag: "RenewSession" }>

/** Returns the fields of an attempt that is sent at this time. */
export type TtlChange = (now: number) => Pick<Renewal, "leaves" | "seq"> & { readonly ttlMs: number }

/**
 * The sequence number of the request that tests whether the cluster accepts a minimum hold. The session includes this
 * number in `seqDone`, so the cluster validates the TTL but treats the request as stale and does not apply it.
 */
const probeSeq = 1

export const probeOf = (ttlMs: number): TtlChange => () => ({ ttlMs, seq: probeSeq })

/** Keeps the session's lock until this time on the lease clock, without further renewals. */
export const holdUntil = (until: number, minMillis: number): TtlChange => (now) => ({
  ttlMs: Math.ceil(Math.max(until - now, minMillis)),
  leaves: true
})

/** A request that changes the TTL. By default, nobody awaits its result. */
export const ttlRequest = (session: CallSession, change: TtlChange, deadline: number): CallOptions => ({
  session,
  operation: (id, now) => ({ _tag: "RenewSession", id, ...change(now) }),
  deadline,
  isBlocking: false,
  retryOn: isProxyRejection,
  settle: () => {}
})

/** Returns null if the cluster has accepted the TTL. */
export const ttlProblemOf = (result: CallResult, { nodeErrors }: PendingCalls): Problem | null => {
  if (result._tag !== "SessionRenewed") return result._tag === "Failed" ? result.problem : new SessionExpired({})
  if (result.ttlMs !== undefined) return null
  // A node of an unsupported release ignores the TTL, and its RPC stream does not reveal the release.
  const [node = "the other end"] = nodeErrors.keys()
  return unsupportedNode(node)
}
