/**
 * A caller's credentials, independent of the protocol. Every operation looks up the account and its permissions again,
 * so revoking a key takes effect immediately.
 */
import { Context, Effect, Result } from "effect"
import * as AccessKeyFormat from "../../access/AccessKeyFormat.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import { isIdentityToken } from "../../access/IdentityTokenFormat.ts"
import type { NotAllowed, Overloaded } from "../../api/Problems.ts"
import type { Tls } from "../../config/TlsSettings.ts"
import type { TlsIdentity } from "../../net/TlsIdentity.ts"
import type { Flow } from "../../node/admission/Flow.ts"
import { PresentedToken } from "../identity/PresentedToken.ts"

export interface Caller {
  /** The hash of the caller's access key (see `AccessKeyFormat.hashOf`), or null if the caller sent no key. */
  readonly key: string | null
  /**
   * The identity token that the caller sent instead of a key. Treated as invalid until `Guard.catchUpFor` has verified
   * it.
   */
  readonly token?: PresentedToken | undefined
  /** Whether the caller has authenticated with the cluster key. */
  readonly isOperator: boolean
  /** Whether the key or token was safe from eavesdropping in transit. */
  readonly isPrivate: boolean
  /** The caller's address, for the logs. */
  readonly from: string
  /** The `Holdfast-Client` or `User-Agent` header, for the list of clients. */
  readonly agent?: string | undefined
  /** The caller's share of the admission queue. */
  readonly flow?: Flow | undefined
  /** The error message for a missing key. The default explains how to configure Holdfast's own clients. */
  readonly needsKey?: string | undefined
  /** The error message for a missing administrator key. Defaults to `needsKey`. */
  readonly needsAdminKey?: string | undefined
}

export const noCredentials: Caller = { key: null, isOperator: false, isPrivate: false, from: "" }

/** The hash of an access key, or an identity token. */
export type Credential = string | PresentedToken

/** Parses a password, bearer token or key preamble. Returns null if it is neither an access key nor a JWT. */
export const credentialIn = (text: string): Credential | null => {
  const key = AccessKeyFormat.parse(text)
  if (Result.isSuccess(key)) return AccessKeyFormat.hashOf(key.success)
  return isIdentityToken(text.trim()) ? new PresentedToken(text.trim()) : null
}

/** Replaces the caller's key or token. */
export const withCredential = (caller: Caller, credential: Credential | null): Caller =>
  credential instanceof PresentedToken
    ? { ...caller, key: null, token: credential }
    : { ...caller, key: credential, token: undefined }

/** Returns the caller's identity token. A token from an unknown issuer is ignored, as if none had been sent. */
export const tokenOf = ({ token }: Caller): PresentedToken | undefined =>
  token?.ignoredBecause === null ? token : undefined

/**
 * Builds a `Caller` from a connection's TLS identity and the credential that the client sent. A loopback connection
 * counts as private, unless a local proxy reports that it received the request in plaintext.
 */
export const callerOf = (
  { from, isEncrypted, isOperator }: TlsIdentity,
  credential: Credential | null,
  wasPlaintext = false
): Caller => {
  const isPrivate = isEncrypted || (isOnThisMachine(from) && !wasPlaintext)
  return credential instanceof PresentedToken
    ? { key: null, isOperator, isPrivate, from, token: credential }
    : { key: credential, isOperator, isPrivate, from }
}

export const isOnThisMachine = (from: string): boolean => /^(::1|(::ffff:)?127\.\d+\.\d+\.\d+)$/.test(from)

/** Returns the account that owns the caller's sessions: its account name, `operator`, or null without credentials. */
export const accountOf = (access: AccessTable, caller: Caller): string | null => {
  if (caller.isOperator) return "operator"
  // A key or identity that this node does not know maps to the empty account name, which has no sessions.
  if (caller.key !== null) return access.holderOf(caller.key)?.account.name ?? ""
  const token = tokenOf(caller)
  return token === undefined ? null : token.account ?? ""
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

/** Checks the permissions for a request again, after it has waited for admission. Returns null if it may proceed. */
export type Reauthorize = () => NotAllowed | Overloaded | null

/** The check for the current request; null if its caller needs none. */
export const Reauthorize = Context.Reference<Reauthorize | null>("server/access/Reauthorize", {
  defaultValue: () => null
})
