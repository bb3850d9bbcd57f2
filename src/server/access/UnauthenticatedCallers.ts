/**
 * Records this node's callers without a key and the permissions that they use, so that an operator can issue keys to
 * them before enabling authentication.
 */
import { permissionFor } from "../../access/PermissionHints.ts"
import { type Operation, required } from "./RequiredPermissions.ts"

interface CallerRecord {
  /** The permissions that the caller has used, in the syntax of `key new --allow`. */
  readonly permissions: Set<string>
  lastMillis: number
}

/** The maximum number of callers recorded. Together with the limit on permissions per caller, it bounds memory use. */
const callersMax = 1_000
const permissionsMax = 64
const recordIntervalMillis = 1_000

export class UnauthenticatedCallers {
  /** The recorded callers, keyed by address, with the most recent caller last. */
  readonly #seen = new Map<string, CallerRecord>()
  readonly #now: () => number
  readonly sinceMillis: number

  constructor(now: () => number) {
    this.#now = now
    this.sinceMillis = now()
  }

  record(from: string, operation: Operation, name: string | undefined): void {
    if (from === "") return
    const permission = permissionUsed(operation, name)
    if (permission === null) return
    const now = this.#now()
    const seen = this.#seen.get(from) ?? { permissions: new Set(), lastMillis: -Infinity }
    // Repeats are recorded at most once per second, because this runs for every request.
    const isKnown = seen.permissions.has(permission) || seen.permissions.size === permissionsMax
    if (isKnown && now - seen.lastMillis < recordIntervalMillis) return
    seen.lastMillis = now
    if (seen.permissions.size < permissionsMax) seen.permissions.add(permission)
    this.#seen.delete(from)
    this.#seen.set(from, seen)
    const [oldest] = this.#seen.keys()
    if (this.#seen.size > callersMax && oldest !== undefined) this.#seen.delete(oldest)
  }

  get callers(): ReadonlyArray<
    { readonly from: string; readonly may: ReadonlyArray<string>; readonly lastMillis: number }
  > {
    return [...this.#seen].map(([from, { lastMillis, permissions }]) => ({
      from,
      may: [...permissions].toSorted(),
      lastMillis
    }))
  }
}

/**
 * Returns the permission to suggest for a caller that performed this operation. Returns null if the operation needs no
 * specific permission, or if the acquire permission already covers it. `admin` is never suggested.
 */
const permissionUsed = (operation: Operation, name: string | undefined): string | null => {
  const permission = required[operation]
  switch (permission) {
    case "look":
    case "acquire":
    case "free":
      return name === undefined ? null : permissionFor(permission, name)
    case "see":
    case "backup":
    case "operate":
      return permission
    default:
      return null
  }
}
