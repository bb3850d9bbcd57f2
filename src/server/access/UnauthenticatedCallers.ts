/**
 * Records this node's callers without a key and the permissions that they use, so that an operator can issue keys to
 * them before enabling authentication.
 */
import { permissionFor } from "../../access/PermissionHints.ts"
import { type Operation, required } from "./RequiredPermissions.ts"

interface Seen {
  /** The permissions that the caller has used, in the syntax of `key new --allow`. */
  readonly permissions: Set<string>
  lastMillis: number
}

/** The maximum number of callers recorded. Together with the limit on permissions per caller, it bounds memory use. */
const callersMax = 1_000
const rightsMax = 64
const pauseMillis = 1_000

export class UnauthenticatedCallers {
  /** The recorded callers, keyed by address, with the most recent caller last. */
  readonly #seen = new Map<string, Seen>()
  readonly #now: () => number
  readonly sinceMillis: number

  constructor(now: () => number) {
    this.#now = now
    this.sinceMillis = now()
  }

  record(from: string, operation: Operation, name: string | undefined): void {
    if (from === "") return
    const right = permissionUsed(operation, name)
    if (right === null) return
    const now = this.#now()
    const seen = this.#seen.get(from) ?? { permissions: new Set(), lastMillis: -Infinity }
    // Repeats are recorded at most once per second, because this runs for every request.
    const isKnown = seen.permissions.has(right) || seen.permissions.size === rightsMax
    if (isKnown && now - seen.lastMillis < pauseMillis) return
    seen.lastMillis = now
    if (seen.permissions.size < rightsMax) seen.permissions.add(right)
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
 * Returns the permission to suggest for a caller that performed this operation. Returns null if any key allows the
 * operation or the acquire permission implies it. `admin` is never suggested.
 */
const permissionUsed = (operation: Operation, name: string | undefined): string | null => {
  const right = required[operation]
  switch (right) {
    case "look":
    case "acquire":
    case "free":
      return name === undefined ? null : permissionFor(right, name)
    case "see":
    case "backup":
    case "operate":
      return right
    default:
      return null
  }
}
