/**
 * Parses and evaluates an account's permissions, such as `acquire:jobs/*`, `look:*` and `see`.
 *
 * Permissions are additive, so their order does not matter.
 */
import { Result } from "effect"

/** Lock permissions, which apply to a name or prefix. Each permission implies those listed before it. */
export const lockPermissions = ["look", "acquire", "free"] as const
export type LockPermission = (typeof lockPermissions)[number]

/** Maps each cluster permission to the permissions that it implies. `admin` also implies all lock permissions. */
const clusterPermissions = {
  see: ["see"],
  backup: ["backup"],
  operate: ["see", "operate"],
  admin: ["see", "backup", "operate", "admin"]
} as const
export type ClusterPermission = keyof typeof clusterPermissions

/** Whether a cluster permission implies another permission. */
export const includes = (clusterPermission: ClusterPermission, permission: string): boolean =>
  clusterPermissions[clusterPermission].some((one) => one === permission)

/** The list of valid permissions, as shown in messages. */
export const words = "look:NAME, acquire:NAME, free:NAME, see, backup, operate or admin"

export const permissionsMax = 64

/** The maximum length of a permission. It leaves ample space for a lock name, which has up to 512 bytes by default. */
const permissionLengthMax = 1_024

const isClusterPermission = (text: string): text is ClusterPermission => Object.hasOwn(clusterPermissions, text)
const isLockPermission = (text: string): text is LockPermission => lockPermissions.some((kind) => kind === text)

/** Validates a permission. Fails with a description of the error. */
export const checked = (text: string): Result.Result<string, string> => {
  if (isClusterPermission(text)) return Result.succeed(text)
  const at = text.indexOf(":")
  const name = text.slice(at + 1)
  if (at < 0 || !isLockPermission(text.slice(0, at)) || name === "") return Result.fail(notAPermission(text))
  if (text.length > permissionLengthMax) return Result.fail("a permission is longer than any lock name")
  const star = name.indexOf("*")
  return star < 0 || star === name.length - 1
    ? Result.succeed(text)
    : Result.fail(`${JSON.stringify(text)} has a * that is not at its end`)
}

const notAPermission = (text: string): string => `${JSON.stringify(text)} is not a permission: use ${words}`

/** An account's permissions, compiled once and shared by all the account's connections. */
export class Permissions {
  /**
   * The highest permission level for each lock name. `#prefixes` has the level for each prefix, and `#highest` is the
   * maximum of all levels.
   */
  readonly #names = new Map<string, number>()
  readonly #prefixes: Array<readonly [prefix: string, level: number]> = []
  readonly #clusterPermissions: ReadonlySet<ClusterPermission>
  #highest = -1

  constructor(may: ReadonlyArray<string>) {
    this.#clusterPermissions = new Set(
      may.flatMap((permission) => isClusterPermission(permission) ? clusterPermissions[permission] : [])
    )
    for (const permission of may) this.#add(permission)
    if (this.has("admin")) this.#add(`${lockPermissions.at(-1)}:*`)
  }

  #add(permission: string): void {
    const at = permission.indexOf(":")
    if (at < 0) return
    const level = lockPermissions.findIndex((kind) => kind === permission.slice(0, at))
    const name = permission.slice(at + 1)
    this.#highest = Math.max(this.#highest, level)
    if (name.endsWith("*")) this.#prefixes.push([name.slice(0, -1), level])
    else this.#names.set(name, Math.max(level, this.#names.get(name) ?? -1))
  }

  /** Whether the account has this permission for the named lock. */
  allows(kind: LockPermission, name: string): boolean {
    const level = lockPermissions.indexOf(kind)
    if (level > this.#highest) return false
    if ((this.#names.get(name) ?? -1) >= level) return true
    return this.#prefixes.some(([prefix, allowed]) => allowed >= level && name.startsWith(prefix))
  }

  /** Whether the account has this permission for at least one lock. */
  allowsSome(kind: LockPermission): boolean {
    return lockPermissions.indexOf(kind) <= this.#highest
  }

  /** Whether the account has this permission for every lock whose name starts with `start`. */
  allowsAll(kind: LockPermission, start: string): boolean {
    const level = lockPermissions.indexOf(kind)
    return this.#prefixes.some(([prefix, allowed]) => allowed >= level && start.startsWith(prefix))
  }

  /**
   * Lists the locks under the prefix `start` for which the account has this permission. The result consists of
   * non-overlapping names and prefixes; prefixes end in `*`.
   */
  within(kind: LockPermission, start: string): ReadonlyArray<string> {
    const level = lockPermissions.indexOf(kind)
    if (this.allowsAll(kind, start)) return [`${start}*`]
    const prefixes = this.#prefixes.flatMap(([prefix, allowed]) => allowed >= level ? [prefix] : [])
      .filter((prefix, at, all) =>
        prefix.startsWith(start) &&
        !all.some((other, place) => prefix.startsWith(other) && (other !== prefix || place < at))
      )
    const names = [...this.#names].flatMap(([name, allowed]) => allowed >= level ? [name] : [])
      .filter((name) => name.startsWith(start) && !prefixes.some((prefix) => name.startsWith(prefix)))
    return [...prefixes.map((prefix) => `${prefix}*`), ...names]
  }

  /** Whether the account may do everything that this permission allows. */
  implies(permission: string): boolean {
    if (isClusterPermission(permission)) return this.has(permission)
    const at = permission.indexOf(":")
    const [kind, name] = [permission.slice(0, at), permission.slice(at + 1)]
    if (!isLockPermission(kind)) return false
    return name.endsWith("*") ? this.allowsAll(kind, name.slice(0, -1)) : this.allows(kind, name)
  }

  has(clusterPermission: ClusterPermission): boolean {
    return this.#clusterPermissions.has(clusterPermission)
  }
}
