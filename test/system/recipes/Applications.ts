/**
 * Installs and compiles the applications outside the checkout, with the packed `holdfast`. They differ from
 * `examples/frameworks` only in that the schedule is in `SCHEDULE`, and that every TTL is 10 seconds.
 */
import { Context, Effect, Layer } from "effect"
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { tsc } from "../package/projects.ts"
import { packageFile } from "../PackageFile.ts"

const make = Effect.gen(function*() {
  const root = yield* tempDir
  cpSync(join(import.meta.dirname, "../../../examples/frameworks"), root, { recursive: true })
  for (const file of globSync(join(root, "**/*.ts"))) {
    const source = readFileSync(file, "utf8").replace(`"0 * * * *"`, `process.env["SCHEDULE"]!`)
    const withTtl = source.replace(/createClient\({ (?!.*ttl:)/, `$&ttl: "10 seconds", `)
    writeFileSync(file, withTtl.replace(`ttl: "1 minute"`, `ttl: "10 seconds"`))
  }
  const variables = {
    PATH: [join(root, "node_modules/.bin"), dirname(process.execPath), process.env["PATH"]].join(delimiter),
    NEXT_TELEMETRY_DISABLED: "1",
    // Vitest sets NODE_ENV, which a user's shell does not.
    NODE_ENV: undefined
  }
  const run = runIn(root, variables)
  const npmOptions = ["--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"]
  yield* run("npm", "ci", ...npmOptions)
  yield* run("npm", "install", "--no-save", ...npmOptions, yield* packageFile)
  yield* run("node", tsc)
  const compilerOptions = { paths: { "@/*": ["./*"] } }
  writeFileSync(join(root, "out/next/jsconfig.json"), JSON.stringify({ compilerOptions }))
  yield* run("next", "build", "out/next")
  return { directory: join(root, "out"), variables }
})

/** The directory of the compiled applications, and the environment variables that they all need. */
export class Applications extends Context.Service<Applications, Effect.Success<typeof make>>()(
  "test/recipes/Applications"
) {
  static readonly layer = Layer.effect(Applications, make)
}
