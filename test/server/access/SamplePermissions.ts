/** For each required permission: a permission that suffices for the lock `jobs/a`, and one that does not. */
import type { Requirement } from "../../../src/server/access/RequiredPermissions.ts"

/** The second is the next lower permission, or empty if every key suffices. */
export const rights: Readonly<Record<Requirement, readonly [enough: string, tooLittle: string]>> = {
  "look": ["look:jobs/*", "look:job"],
  "acquire": ["acquire:jobs/a", "look:*"],
  "free": ["free:jobs/*", "acquire:*"],
  "some acquire": ["acquire:b", "look:*"],
  "see": ["see", "free:*"],
  "backup": ["backup", "operate"],
  "operate": ["operate", "see"],
  "admin": ["admin", "backup"],
  "known": ["look:b", ""],
  "own": ["look:b", ""],
  // No account can have this permission.
  "cluster key": ["admin", "operate"]
}
