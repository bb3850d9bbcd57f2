/**
 * A caller's credentials, independent of the protocol. Every operation looks up the account and its permissions again,
 * so revoking a key takes effect immediately.
 */
import { Context, Effect } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Tls } from "../../config/TlsSettings.ts"
import type { TlsIdentity } from "../../net/TlsIdentity.ts"

export interface Caller {
  /** The hash of the caller's access key (see `AccessKey.hashOf`), or null if the caller sent no key. */
  readonly key: string | null
  /** Whether the caller has authenticated with the cluster key. */
  readonly isOperator: boolean
  /** Whether the key was safe from eavesdropping in transit. */
  readonly isPrivate: boolean
  /** The caller's address, for the logs. */
  readonly from: string
  /** The error message for a missing key. The default explains how to configure Holdfast's own clients. */
  readonly needsKey?: string | undefined
  /** The error message for a missing administrator key. Defaults to `needsKey`. */
  readonly needsAdminKey?: string | undefined
}

export const noCredentials: Caller = { key: null, isOperator: false, isPrivate: false, from: "" }

/**
 * Builds a `Caller` from a connection's TLS identity and the access key that the client sent. A loopback connection
 * counts as private, unless a local proxy reports that it received the request in plaintext.
 */
export const callerOf = (
  { from, isEncrypted, isOperator }: TlsIdentity,
  key: string | null,
  wasPlaintext = false
): Caller => ({ key, isOperator, isPrivate: isEncrypted || (isOnThisMachine(from) && !wasPlaintext), from })

export const isOnThisMachine = (from: string): boolean => /^(::1|(::ffff:)?127\.\d+\.\d+\.\d+)$/.test(from)

/** Returns the account that owns the caller's sessions: its account name, `operator`, or null if it has no key. */
export const accountOf = (access: AccessTable, { isOperator, key }: Caller): string | null => {
  if (isOperator) return "operator"
  // A key that this node does not know yet maps to the empty account name, which has no sessions.
  return key === null ? null : access.holderOf(key)?.account.name ?? ""
}

/** The `plainHttp` setting: which clients may send access keys without TLS. */
export class PlainHttp extends Context.Service<PlainHttp, Tls["plainHttp"]>()("server/access/PlainHttp") {}

/** Creates a variant of `callerOf` that treats every connection as private if `plainHttp` is `proxied`. */
export const makeCallerOf = Effect.map(PlainHttp, (plainHttp): typeof callerOf => (...credentials) => {
  const caller = callerOf(...credentials)
  return plainHttp === "proxied" ? { ...caller, isPrivate: true } : caller
})

/** The identity that the node uses for its own internal requests. */
export const internalCaller: Caller = { key: null, isOperator: true, isPrivate: true, from: "" }

/**
 * The maximum message or body size for a caller without permissions. Large enough for a normal request, so that the
 * caller gets a proper error response.
 */
export const unauthenticatedBytesMax = 16_384

/** The caller of the current request. The default has no credentials. */
export const CurrentCaller = Context.Reference<Caller>("server/access/Caller", { defaultValue: () => noCredentials })
