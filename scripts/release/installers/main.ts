/** `npm run installers [-- PLATFORM…]` builds the archives and the system packages of this clone. It needs Go. */
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { mkdirSync, readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { optionsOf, usageError } from "../../CommandLine.ts"
import { root } from "../../packages/tools.ts"
import { buildInstallers, type Platform, platforms } from "../installers.ts"

const usage = `npm run installers -- [${Object.keys(platforms).join("|")}]…`
const { positionals } = optionsOf(usage, { allowPositionals: true })
for (const name of positionals) if (!Object.hasOwn(platforms, name)) usageError(usage, `Unknown platform: ${name}.`)

const [npm, target] = [join(root, "release/npm"), join(root, "release/installers")]
for (const directory of [npm, target]) {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
}
execFileSync("npm", ["pack", "--silent", "--pack-destination", npm], { cwd: root })
const selected = positionals.length === 0 ? undefined : positionals as ReadonlyArray<Platform>
await Effect.runPromise(buildInstallers(join(npm, readdirSync(npm)[0]!), target, selected))
for (const name of readdirSync(target)) console.log(`release/installers/${name}`)
