/**
 * Bundles the package as it is shipped, and the parties' entry points. Under Valgrind, loading the TypeScript sources
 * would take minutes.
 */
import { Effect } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { build } from "rolldown"
import { writeBundles } from "../../scripts/build/bundles.ts"
import { tempDir } from "../../test/support/TempDir.ts"

/** The paths of the bundles, which exist until the scope closes. */
export interface Build {
  readonly launcher: string
  readonly cli: string
  readonly library: string
  readonly nodeParty: string
  readonly clientParty: string
}

export const make = Effect.gen(function*() {
  const directory = yield* tempDir
  const dist = join(directory, "dist")
  yield* Effect.promise(() => writeBundles(dist))
  for (const path of ["bin", "package.json"]) {
    cpSync(join(import.meta.dirname, "../..", path), join(directory, path), { recursive: true })
  }
  const bundleParty = (name: string) =>
    Effect.promise(async () => {
      const input = join(import.meta.dirname, "party", name, "main.ts")
      await build({
        input,
        platform: "node",
        tsconfig: false,
        output: { dir: directory, entryFileNames: `${name}-party.mjs`, chunkFileNames: "[name].mjs" }
      })
      return join(directory, `${name}-party.mjs`)
    })
  return {
    launcher: join(directory, "bin/holdfast.js"),
    cli: join(dist, "effect/own/cli.cjs"),
    library: join(dist, "effect/own/promise.js"),
    nodeParty: yield* bundleParty("node"),
    clientParty: yield* bundleParty("client")
  } satisfies Build
})
