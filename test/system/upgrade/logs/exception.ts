/**
 * The one released log entry whose effect has changed, as `docs/internals/protocol.md` describes. Since 0.3.0, a
 * retried acquire that declares other locks stores the lock's permit limit in place of the requested one.
 *
 * The check makes that change in the source of the earlier releases, so that the comparison itself excuses nothing.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Released, released } from "../../../support/Release.ts"

/** The first release has no deadlock detection, and therefore no such acquire. */
const affected: ReadonlySet<Released> = new Set([
  released["0.1.0+fbe002c"],
  released["0.1.0+5a4fc2e"],
  released["0.2.0"]
])

const before = "claim.wish = { ...claim.wish, holding }"
const after = "claim.wish = { ...claim.wish, holding, permits: claim.lock.permits }"

export const applyException = (release: Released, sources: string): void => {
  if (!affected.has(release)) return
  const file = join(sources, "src/lock/AcquireRules.ts")
  writeFileSync(file, readFileSync(file, "utf8").replace(before, after))
}
