/**
 * The permissions of the current user, used to hide controls that would fail. The node enforces them regardless.
 */
import { createContext } from "preact"
import { useContext } from "preact/hooks"

/** The permission levels for the cluster and for locks, in ascending order. Each level includes the lower ones. */
const clusterLevels = ["see", "operate", "admin"]
const lockLevels = ["look", "acquire", "free"]

export interface Permissions {
  readonly has: (level: "see" | "operate" | "admin") => boolean
  readonly allows: (level: "look" | "acquire" | "free", name: string) => boolean
  /** The prefixes of the lock names that the user may read. The empty prefix covers all locks. */
  readonly prefixes: ReadonlyArray<string>
}

const matches = (pattern: string, name: string) =>
  pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern

/** Parses permissions as the API lists them, such as `see` or `acquire:jobs/*`. */
export const parsePermissions = (granted: ReadonlyArray<string>): Permissions => {
  const clusterLevel = Math.max(...granted.map((permission) => clusterLevels.indexOf(permission)))
  const rules = (granted.includes("admin") ? ["free:*"] : granted).filter((rule) => rule.includes(":")).map((rule) => {
    const colon = rule.indexOf(":")
    return { level: lockLevels.indexOf(rule.slice(0, colon)), pattern: rule.slice(colon + 1) }
  })
  return {
    has: (level) => clusterLevel >= clusterLevels.indexOf(level),
    allows: (level, name) =>
      rules.some((rule) => rule.level >= lockLevels.indexOf(level) && matches(rule.pattern, name)),
    prefixes: rules.map(({ pattern }) => pattern.replace(/\*$/, ""))
  }
}

export const PermissionsContext = createContext(parsePermissions([]))

export const usePermissions = (): Permissions => useContext(PermissionsContext)
