/**
 * Permission checks for etcd keys and ranges. Responses are never filtered, because an omitted key would look like a
 * free lock.
 *
 * Reading a range requires the `look` permission on its whole prefix. Reading one lock's queue, `NAME/`, requires it
 * only on that lock. The state machine rejects such a read if the range also contains a lock hidden from the account.
 */
import type { LockPermission, Permissions } from "../../access/Permissions.ts"
import type { KeyRange } from "../../lock/keys/EtcdTxnSchemas.ts"
import type { Backend, Client } from "./Backend.ts"
import { fromProblem, hiddenLock } from "./Errors.ts"
import { prefixOf, queueLockOf, splitKey } from "./KeyRanges.ts"

/** Annotates a range with the locks that the client may read and acquire. Throws if it may not read the range. */
export const authorizeRange = ({ guard }: Backend, { caller }: Client, range: KeyRange): KeyRange => {
  const permissions = guard?.permissionsOf(caller) ?? null
  if (permissions === null || permissions.allowsAll("acquire", "")) return range
  const acquirable = scopesOf(permissions, "acquire", range)
  if (permissions.allowsAll("look", "")) return { ...range, acquirable }
  const visible = scopesOf(permissions, "look", range)
  const [prefix, queue, isSingle] = [prefixOf(range), queueLockOf(range), range.end === undefined]
  const isAllowed = isSingle
    // An account can always reach the keys of its own leases.
    ? visible.length > 0 || range.session !== undefined
    : permissions.allowsAll("look", prefix) || (queue !== null && permissions.allows("look", queue))
  if (!isAllowed) {
    const denial = guard!.authorize(caller, "get", isSingle ? prefix : queue ?? `${prefix}*`)
    throw denial === null ? hiddenLock() : fromProblem(denial)
  }
  return { ...range, visible, acquirable }
}

/** Returns the lock names and patterns within the range for which the account has the given permission. */
const scopesOf = (permissions: Permissions, kind: LockPermission, range: KeyRange): ReadonlyArray<string> => {
  const prefix = prefixOf(range)
  const [parent, segment = ""] = splitKey(prefix) ?? []
  const ofParent = parent !== undefined && permissions.allows(kind, parent) ? [parent] : []
  if (range.end !== undefined) return [...permissions.within(kind, prefix), ...ofParent]
  // Any other key under the parent is a lock of its own, and the response would reveal whether that lock is held.
  const isQueueKey = range.session !== undefined || /^holder-\d+$/.test(segment)
  return [...permissions.allows(kind, prefix) ? [prefix] : [], ...isQueueKey ? ofParent : []]
}

export const mayAcquire = ({ guard }: Backend, { caller }: Client, lock: string): boolean =>
  guard?.permissionsOf(caller)?.allows("acquire", lock) ?? true
