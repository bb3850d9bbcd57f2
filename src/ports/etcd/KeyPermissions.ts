/**
 * Permissions for keys and ranges. A response is never filtered, because a missing key would look like a free lock.
 *
 * A range needs the `look` permission on its whole prefix. The queue of one lock, `NAME/`, needs it only on that lock:
 * the state machine rejects the request if the range then contains another lock that the account may not see.
 */
import type { LockPermission, Permissions } from "../../access/Permissions.ts"
import type { KeyRange } from "../../lock/keys/KeySchema.ts"
import type { Backend, Client } from "./Backend.ts"
import { fromProblem, hiddenLock } from "./Errors.ts"
import { prefixOf, queueLockOf, splitKey } from "./KeyRanges.ts"

/** Adds the locks that the client may see and those that it may acquire. Throws if it may see none of the range. */
export const authorizeRange = ({ guard }: Backend, { caller }: Client, range: KeyRange): KeyRange => {
  const rights = guard?.permissionsOf(caller) ?? null
  if (rights === null || rights.allowsAll("acquire", "")) return range
  const acquirable = scopesOf(rights, "acquire", range)
  if (rights.allowsAll("look", "")) return { ...range, acquirable }
  const visible = scopesOf(rights, "look", range)
  const [prefix, queue, isSingle] = [prefixOf(range), queueLockOf(range), range.end === undefined]
  const isAllowed = isSingle
    // An account can always reach the keys of its own leases.
    ? visible.length > 0 || range.session !== undefined
    : rights.allowsAll("look", prefix) || (queue !== null && rights.allows("look", queue))
  if (!isAllowed) {
    const refusal = guard!.authorize(caller, "get", isSingle ? prefix : queue ?? `${prefix}*`)
    throw refusal === null ? hiddenLock() : fromProblem(refusal)
  }
  return { ...range, visible, acquirable }
}

/** The locks that can have keys in the range, and for which the account has this permission. */
const scopesOf = (rights: Permissions, kind: LockPermission, range: KeyRange): ReadonlyArray<string> => {
  const prefix = prefixOf(range)
  const [parent, segment = ""] = splitKey(prefix) ?? []
  const ofParent = parent !== undefined && rights.allows(kind, parent) ? [parent] : []
  if (range.end !== undefined) return [...rights.within(kind, prefix), ...ofParent]
  // Any other key under the parent is a lock of its own, and the response would reveal whether that lock is held.
  const isQueueKey = range.session !== undefined || /^holder-\d+$/.test(segment)
  return [...rights.allows(kind, prefix) ? [prefix] : [], ...isQueueKey ? ofParent : []]
}

export const mayAcquire = ({ guard }: Backend, { caller }: Client, lock: string): boolean =>
  guard?.permissionsOf(caller)?.allows("acquire", lock) ?? true
