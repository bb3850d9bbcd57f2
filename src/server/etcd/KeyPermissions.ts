/**
 * Permissions for keys and ranges. A response is never filtered, because a missing key would look like a free lock.
 *
 * A range needs the `look` permission on its whole prefix. The queue of one lock, `NAME/`, needs it only on that lock:
 * the state machine rejects the request if the range then contains another lock that the account may not see.
 */
import type { KeyRange } from "../../lock/keys/KeySchema.ts"
import type { Backend, Client } from "./Backend.ts"
import { fromProblem, hiddenLock } from "./Errors.ts"
import { prefixOf, queueLockOf, splitKey } from "./KeyRanges.ts"

/** Adds the locks that the client may see. Throws if it may see none of the range. */
export const authorizeRange = ({ guard }: Backend, { caller }: Client, range: KeyRange): KeyRange => {
  const rights = guard?.permissionsOf(caller) ?? null
  if (rights === null || rights.allowsAll("look", "")) return range
  const prefix = prefixOf(range)
  const parent = splitKey(prefix)?.[0]
  const ofParent = parent !== undefined && rights.allows("look", parent) ? [parent] : []
  const isSingle = range.end === undefined
  const isAllowed = isSingle
    // An account can always reach the keys of its own leases.
    ? rights.allows("look", prefix) || ofParent.length > 0 || range.session !== undefined
    : rights.allowsAll("look", prefix) || (queueLockOf(range) !== null && ofParent.length > 0)
  if (!isAllowed) {
    const refusal = guard!.authorize(caller, "get", isSingle ? prefix : queueLockOf(range) ?? `${prefix}*`)
    throw refusal === null ? hiddenLock() : fromProblem(refusal)
  }
  const own = isSingle ? [prefix].filter((name) => rights.allows("look", name)) : rights.within("look", prefix)
  return { ...range, visible: [...own, ...ofParent] }
}

export const mayAcquire = ({ guard }: Backend, { caller }: Client, lock: string): boolean =>
  guard?.permissionsOf(caller)?.allows("acquire", lock) ?? true
