/**
 * A caller's credentials, independent of the port. Each operation resolves them to an account and its permissions in
 * the current state, so revoking a key takes effect immediately.
 */
import { Context, Effect } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Tls } from "../../config/TlsSettings.ts"
import type { TlsIdentity } from "../../net/TlsIdentity.ts"

export interface Caller {
  /** The hash of the access key: see `AccessKey.hashOf`. Null if the caller has none. */
  readonly key: string | null
  /** Whether the caller has authenticated with the cluster key. */
  readonly isOperator: boolean
  /** Whether the key was safe from eavesdropping in transit. */
  readonly isPrivate: boolean
  /** The caller's address, for the logs. */
  readonly from: string
  /** The error message for a missing key. The default explains how to configure Holdfast's own clients. */
  readonly needsKey?: string | undefined
  /** The error message for a missing administrator key, if it differs. */
  readonly needsAdminKey?: string | undefined
}

export const noCredentials: Caller = { key: null, isOperator: false, isPrivate: false, from: "" }

/**
 * Combines a connection's identity with the key that it carried. A loopback connection counts as private, unless a
 * local proxy reports that it received the request in plaintext.
 */
export const callerOf = (
  { from, isEncrypted, isOperator }: TlsIdentity,
  key: string | null,
  wasPlaintext = false
): Caller => ({ key, isOperator, isPrivate: isEncrypted || (isOnThisMachine(from) && !wasPlaintext), from })

export const isOnThisMachine = (from: string): boolean => /^(::1|(::ffff:)?127\.\d+\.\d+\.\d+)$/.test(from)

/** The account that owns this caller's sessions, or `operator`; null for a caller without a key. */
export const accountOf = (access: AccessTable, { isOperator, key }: Caller): string | null => {
  if (isOperator) return "operator"
  // A key that this node does not know yet maps to the empty account name, which has no sessions.
  return key === null ? null : access.holderOf(key)?.account.name ?? ""
}

/** The `plainHttp` setting: which clients may send access keys without TLS. */
export class PlainHttp extends Context.Service<PlainHttp, Tls["plainHttp"]>()("server/access/PlainHttp") {}

/** `callerOf` for the ports that may be behind a TLS-terminating proxy. */
export const makeCallerOf = Effect.map(PlainHttp, (plainHttp): typeof callerOf => (...credentials) => {
  const caller = callerOf(...credentials)
  return plainHttp === "proxied" ? { ...caller, isPrivate: true } : caller
})

/** The caller for the node's own requests. */
export const internalCaller: Caller = { key: null, isOperator: true, isPrivate: true, from: "" }

/** The size limit for a message or body from a caller without permissions. It suffices to get an error response. */
export const unauthenticatedBytesMax = 16_384

/** The caller of the current request. The default has no credentials. */
export const CurrentCaller = Context.Reference<Caller>("server/access/Caller", { defaultValue: () => noCredentials })
