/**
 * A session ID is a bearer secret of 128 random bits, valid only for the account that opened the session. The node
 * returns it to the client and does not store it. The cluster stores the SHA-256 hash of the account and the ID.
 */
import { Effect, Redacted } from "effect"
import type { SecureRandom } from "effect/crypto"
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"
import { anonymous } from "../../access/AccessState.ts"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { SessionHash } from "../../lock/Identifiers.ts"
import type { RaftNode } from "../../node/RaftNode.ts"
import { accountOf, type Caller } from "../access/Caller.ts"

const idBytes = 16

/**
 * Hashes a session ID together with its account. Any string is accepted, because a malformed ID simply matches no
 * session. Without an account, the ID is hashed alone, as in releases that had no accounts.
 */
export const hashOf = (id: SessionId, account: string | null): SessionHash => {
  const text = Redacted.value(id)
  // An ID with an embedded account name must not match a session of that account.
  const own = account === null && !text.includes("\0") ? text : `${account ?? ""}\0${text}`
  return SessionHash.make(hash("sha256", own, "base64url"))
}

/** The hashes under which the cluster may store a caller's session. */
export interface SessionHashes {
  readonly session: SessionHash
  /**
   * A fallback hash, computed from the session ID without an account. A session that was opened without an access key
   * is stored under this hash. The fallback lets a running program keep that session after it obtains a key. Absent if
   * this node knows which hash is in use.
   */
  readonly fallback?: SessionHash | undefined
  /** The account that takes ownership of the session at its next renewal, if the session was opened without a key. */
  readonly adoptingAccount?: string | undefined
}

export type NewSession = (caller: Caller) => { readonly id: SessionId; readonly hashes: SessionHashes }

/**
 * Returns a generator of session IDs. An ID must not start with a dash, which a command line would parse as a flag. The
 * last of the 22 base64url characters is always a letter, so it is moved to the front.
 */
export const makeNewSession =
  (
    node: Pick<RaftNode["Service"], "access">,
    random: SecureRandom.SecureRandom["Service"]
  ): NewSession =>
  (caller) => {
    const text = Buffer.from(Effect.runSync(random.randomBytes(idBytes))).toString("base64url")
    const id: SessionId = Redacted.make(text.slice(-1) + text.slice(0, -1))
    return { id, hashes: { session: hashOf(id, accountOf(node.access(), caller)) } }
  }

export type SessionOf = (id: SessionId, caller: Caller) => SessionHashes

export const makeSessionOf = (node: Pick<RaftNode["Service"], "access" | "table">): SessionOf => (id, caller) => {
  const account = accountOf(node.access(), caller)
  const session = hashOf(id, account)
  if (account === null || node.table().hasSession(session)) return { session }
  const fallback = hashOf(id, null)
  const adoptingAccount = account === "" ? undefined : recorded(node, account)?.account
  return {
    ...node.table().hasSession(fallback) ? { session: fallback } : { session, fallback },
    ...adoptingAccount !== undefined && { adoptingAccount }
  }
}

/**
 * Returns the account to record in a new session. While the cluster has no access keys, no account is recorded, because
 * older releases could not read the log entry. Unauthenticated callers are recorded as `anonymous` only if that account
 * has limits.
 */
const recorded = (
  node: Pick<RaftNode["Service"], "access">,
  account: string | null
): { readonly account: string } | undefined => {
  const access = node.access()
  if (account !== null) return access.needsPersisting ? { account } : undefined
  return access.account(anonymous)?.limits === undefined ? undefined : { account: anonymous }
}

export const sessionAccountOf = (node: Pick<RaftNode["Service"], "access">, caller: Caller) =>
  recorded(node, accountOf(node.access(), caller))

/**
 * Whether a caller whose account is `own` may use a session that belongs to `account`. Any caller may use an anonymous
 * session, because a client may obtain a key after opening its session.
 */
export const isUsableBy = (account: string | undefined, own: string | undefined): boolean =>
  account === undefined || account === anonymous || account === own
