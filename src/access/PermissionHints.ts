/**
 * Builds the hint in a "permission denied" error: the missing permission, in a form that can be pasted into a shell.
 */
import type { LockPermission } from "./Permissions.ts"

/** Quotes a string for the shell if the string contains special characters. */
export const quoted = (text: string): string =>
  /^[\w:/.,@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`

/**
 * Returns the permission to suggest for one lock, or for reading a prefix. Returns null for any other name that
 * contains `*`. In a permission, `*` is a wildcard, so the suggestion would grant more than the caller requested.
 */
export const permissionFor = (kind: LockPermission, name: string): string | null => {
  const star = name.indexOf("*")
  return star < 0 || (kind === "look" && star === name.length - 1) ? `${kind}:${name}` : null
}

/** The hint when opening a session is denied. `NAME` is a placeholder, because the node does not know the lock yet. */
export const placeholderPermission = "acquire:NAME"

/** Widens the `acquire` permission that a "permission denied" message suggests to all locks with this prefix. */
export const forPrefix = (detail: string, prefix: string): string =>
  detail.replace(/ acquire:\S+$/, () => ` ${quoted(`acquire:${prefix}*`)}`)

/** Replaces the `NAME` placeholder in a "permission denied" message with the lock that the client is acquiring. */
export const forLock = (detail: string, lock: string): string =>
  detail.endsWith(` ${placeholderPermission}`)
    ? detail.slice(0, -placeholderPermission.length) + quoted(permissionFor("acquire", lock) ?? placeholderPermission)
    : detail
