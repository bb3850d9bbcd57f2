/**
 * The permission that a denial suggests: exactly the missing one, in a form that an operator can paste into a shell.
 */
import type { LockPermission } from "./Permissions.ts"

/** Quotes a word if a shell requires it. */
export const quoted = (text: string): string =>
  /^[\w:/.,@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`

/**
 * The permission for one lock, or to read a prefix. Null for any other name with a `*`: in a permission it is a
 * wildcard, so the suggestion would grant more than the caller requested.
 */
export const permissionFor = (kind: LockPermission, name: string): string | null => {
  const star = name.indexOf("*")
  return star < 0 || (kind === "look" && star === name.length - 1) ? `${kind}:${name}` : null
}

/** A placeholder: a client opens its session before it names a lock, so the node cannot name one either. */
export const someLock = "acquire:NAME"

/** Replaces the placeholder in a denial with the lock that the client wants. */
export const forLock = (detail: string, lock: string): string =>
  detail.endsWith(` ${someLock}`)
    ? detail.slice(0, -someLock.length) + quoted(permissionFor("acquire", lock) ?? someLock)
    : detail
