/**
 * Presents the claims (holders and waiters) of locks as etcd keys. A lock `L` can appear under two kinds of key:
 *
 * - The *plain key* `L` stands for its first holder. An etcd client acquires the lock by creating this key.
 * - A *queue key* `L/…` stands for one holder or waiter. etcd's recipes create `L/<lease>` and wait until no key under
 *   `L/` has a lower create revision. Claims of other clients appear as `L/holder-<create revision>`.
 *
 * Mutual exclusion rests on one invariant: every claim ahead of an etcd waiter has a queue key with a lower create
 * revision. A claim in lock-delay keeps its keys, because the lock is still unavailable.
 */
import { compareUtf8 } from "../../data/Utf8Order.ts"
import type { Claim } from "../Claim.ts"
import type { FencingToken, LockName, SessionHash } from "../Identifiers.ts"
import type { KeyRange, KeyValue } from "./EtcdTxnSchemas.ts"

/** The etcd key data stored with a holder or waiter. Usually absent for clients of other protocols. */
export interface ClaimKey {
  /** The key and lease with which an etcd client created the claim. */
  readonly name?: string
  readonly lease?: string
  /** The create revision of the claim's queue key (`L/…`). */
  readonly queuedAt?: number
  /** The revision at which the key's value last changed, and the number of changes. */
  readonly changedAt?: number
  readonly changes?: number
}

/** An immutable copy of the fields of a holder or waiter that its etcd keys expose. */
export interface ClaimImage {
  readonly lock: LockName
  readonly key: ClaimKey
  readonly session: SessionHash
  readonly account: string | undefined
  /** The fencing token of the grant, or undefined for a waiter. */
  readonly token: FencingToken | undefined
  readonly value: string
  readonly isFirst: boolean
}

const noKey: ClaimKey = {}

/**
 * Copies the fields of a claim that its etcd keys expose. A claim in lock-delay shows the lock's last token and an
 * empty value, because snapshots do not store that claim's own token and value.
 */
export const imageOf = (claim: Claim): ClaimImage => {
  const { key = noKey, lock, phase, session, token, params } = claim
  const isDelayed = phase === "delayed"
  return {
    lock: lock.name,
    key,
    session: session.hash,
    account: session.account,
    token: isDelayed ? lock.lastToken : token,
    value: isDelayed ? "" : params.value ?? "",
    isFirst: lock.first === claim
  }
}

/**
 * The placeholder lease ID shown to a caller that may not see the real ID. The placeholder is not 0, because lease 0
 * means that the key never expires.
 */
const hiddenLease = "-1"

/** The name of the account that all unauthenticated callers share (see `AccessState.ts`). */
const anonymous = "anonymous"

/**
 * Whether the caller may see the lease of a holder or waiter and change its keys. This requires the same account.
 *
 * An unauthenticated holder or waiter is an exception: any account that may acquire the lock qualifies. The client may
 * have obtained an access key after it requested the lock.
 */
export const isOwnAccount = (
  ofClaim: string | undefined,
  ofCaller: string | undefined,
  mayAcquire: boolean
): boolean => {
  const account = ofClaim ?? anonymous
  return account === (ofCaller ?? anonymous) || (account === anonymous && mayAcquire)
}

/** Whether the lock matches one of the given names or prefixes. An absent list matches all locks. */
export const isInScopes = (scopes: ReadonlyArray<string> | undefined, lock: string): boolean =>
  scopes === undefined ||
  scopes.some((scope) => scope.endsWith("*") ? lock.startsWith(scope.slice(0, -1)) : lock === scope)

export const contains = ({ end, start }: KeyRange, key: string): boolean =>
  end === undefined ? key === start : compareUtf8(start, key) <= 0 && (end === "" || compareUtf8(key, end) < 0)

/** Whether the caller has permission to see this holder or waiter. */
export const isVisible = ({ session, visible }: KeyRange, image: ClaimImage): boolean =>
  session === image.session || isInScopes(visible, image.lock)

const hasOwnQueueKey = ({ key: { name }, lock }: ClaimImage): boolean => name !== undefined && name !== lock

const holderKeyOf = ({ key, lock, token }: ClaimImage): string => `${lock}/holder-${key.queuedAt ?? token}`

/** Returns every etcd key under which a holder or waiter can appear, for any caller. */
export const namesOf = (image: ClaimImage): ReadonlyArray<string> =>
  hasOwnQueueKey(image) ? [image.lock, holderKeyOf(image), image.key.name!] : [image.lock, holderKeyOf(image)]

/** Returns the etcd keys of a holder or waiter that lie in the range, as seen by `account`. */
export const project = (image: ClaimImage, range: KeyRange, account: string | undefined): ReadonlyArray<KeyValue> => {
  const isOwn = isOwnAccount(image.account, account, isInScopes(range.acquirable, image.lock))
  const lease = isOwn ? image.key.lease ?? hiddenLease : hiddenLease
  const plain = showsPlainKey(image, range) ? keyValue(image, image.lock, image.token!, lease) : undefined
  const name = queueKeyIn(image, range, isOwn, plain !== undefined)
  if (name === undefined) return plain === undefined ? none : [plain]
  const queued = keyValue(image, name, image.key.queuedAt ?? image.token!, lease)
  if (name === image.key.name && image.token !== undefined) queued.token = image.token
  return plain === undefined ? [queued] : [plain, queued]
}

const none: ReadonlyArray<KeyValue> = []

/**
 * Whether the holder is shown under the key `L`, the lock's own name. An etcd mutex does not create the key `L`, so a
 * mutex holder is shown there only if the request asks for exactly that key.
 */
const showsPlainKey = (image: ClaimImage, range: KeyRange): boolean =>
  image.isFirst && image.token !== undefined && (range.end === undefined || !hasOwnQueueKey(image)) &&
  contains(range, image.lock)

const queueKeyIn = (image: ClaimImage, range: KeyRange, isOwn: boolean, showsPlain: boolean): string | undefined => {
  const { key, token } = image
  // A queue key contains the lease, so other accounts see it only if they already know it.
  if (hasOwnQueueKey(image) && (isOwn || (range.end === undefined && range.start === key.name))) {
    if (contains(range, key.name!)) return key.name
    if (range.end !== undefined) return undefined
  }
  // Unless an etcd waiter depends on it, a queue key only lets etcd clients observe another client's grant.
  if (key.queuedAt === undefined && (token === undefined || key.name !== undefined || showsPlain)) return undefined
  const name = holderKeyOf(image)
  return contains(range, name) ? name : undefined
}

const keyValue = (
  { key: { changedAt = 0, changes = 0 }, value }: ClaimImage,
  key: string,
  createRevision: number,
  lease: string
): Omit<KeyValue, "token"> & { token?: FencingToken } => ({
  key,
  createRevision,
  modRevision: Math.max(createRevision, changedAt),
  version: changes + 1,
  value,
  lease
})
