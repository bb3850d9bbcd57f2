/**
 * What a caller has proven, over any transport. The cluster's state decides at each operation which account that is
 * and what it may do. So a revoked key has no effect from then on.
 */
import { Context, Effect } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Proven } from "../../net/Proven.ts"
import type { Tls } from "../../node/config/Tls.ts"

export interface Caller {
  /** The hash of the key: see `AccessKey.hashOf`. Null if the caller has no key. */
  readonly key: string | null
  /** Whether it has shown the cluster key. */
  readonly isOperator: boolean
  /** Whether the key cannot have been read on its way. */
  readonly isPrivate: boolean
  /** Its address, for the log of access. */
  readonly from: string
  /** What to tell it when it needs a key. By default how clients of ours show one. */
  readonly needsKey?: string | undefined
  /** The same when it needs that of an administrator, if these are other words. */
  readonly needsAdminKey?: string | undefined
}

export const nobody: Caller = { key: null, isOperator: false, isPrivate: false, from: "" }

/**
 * From what the connection proves, and the key that was shown on it. Connections within one machine count as private,
 * unless a proxy at the other end says that it was reached in clear.
 */
export const callerOf = (
  { from, isEncrypted, isOperator }: Proven,
  key: string | null,
  cameInClear = false
): Caller => ({ key, isOperator, isPrivate: isEncrypted || (isOnThisMachine(from) && !cameInClear), from })

export const isOnThisMachine = (from: string): boolean => /^(::1|(::ffff:)?127\.\d+\.\d+\.\d+)$/.test(from)

/** The account that a session of this caller belongs to, or `operator`; null for a caller without a key. */
export const accountOf = (access: AccessTable, { isOperator, key }: Caller): string | null => {
  if (isOperator) return "operator"
  // Until this node knows the key, the session belongs to an account without a name, which has no sessions.
  return key === null ? null : access.holderOf(key)?.account.name ?? ""
}

/** Who may send access keys without TLS: the `plainHttp` setting. */
export const PlainHttp = Context.Reference<Tls["plainHttp"]>("server/access/PlainHttp", {
  defaultValue: () => "loopback"
})

/** `callerOf` for the ports that such a proxy can stand in front of. */
export const makeCallerOf = Effect.map(PlainHttp, (plainHttp): typeof callerOf => (...shown) => {
  const caller = callerOf(...shown)
  return plainHttp === "proxied" ? { ...caller, isPrivate: true } : caller
})

/** This node, for its own requests. */
export const itself: Caller = { key: null, isOperator: true, isPrivate: true, from: "" }

/** How long a message or a body of a stranger may be. It is enough to hear that a key is needed. */
export const strangersBytesMax = 16_384

/** The caller for whom this fiber works. */
export const CurrentCaller = Context.Reference<Caller>("server/access/Caller", { defaultValue: () => nobody })
