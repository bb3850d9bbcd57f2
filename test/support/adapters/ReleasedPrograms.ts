/**
 * Builds the client packages of a release from 0.4.0 on, each with the adapter of the same release.
 */
import { Effect, type Scope } from "effect"
import { join } from "node:path"
import { findPython, root } from "../../../scripts/packages/tools.ts"
import { runIn } from "../Process.ts"
import { type Released, unpackSource } from "../Release.ts"
import { tempDir } from "../TempDir.ts"
import type { Program } from "./Adapter.ts"
import { javaAdapterOf, javaClientJar, releasedJavaClientJar } from "./Programs.ts"
import { pythonDependencies } from "./Toolchains.ts"

export type Version = Released | "current"

const adapters = "test/support/adapters"

type Build = (tree: string, version: Version) => Effect.Effect<Program, never, Scope.Scope>

const builds = {
  typescript: (tree) =>
    Effect.succeed({ command: process.execPath, args: ["--no-warnings", join(tree, adapters, "typescript/main.ts")] }),
  python: (tree) =>
    Effect.sync(() => ({
      command: findPython(...pythonDependencies) ?? "python3",
      args: ["-B", join(tree, adapters, "python/tasks.py")],
      env: { PYTHONPATH: join(tree, "clients/python/src") }
    })),
  go: Effect.fnUntraced(function*(tree: string) {
    const command = join(yield* tempDir, "adapter")
    yield* runIn(join(tree, adapters, "go"))("go", "build", "-buildvcs=false", "-o", command, ".")
    return { command, args: [] }
  }, Effect.orDie),
  java: (tree, version) =>
    Effect.flatMap(
      version === "current" ? javaClientJar : releasedJavaClientJar(version),
      (jar) => javaAdapterOf(jar, join(tree, "test/system/java"))
    )
} satisfies Record<string, Build>

export type Language = keyof typeof builds

export const languages = Object.keys(builds) as ReadonlyArray<Language>

export const buildAdapters = Effect.fnUntraced(function*(version: Version, selected: ReadonlyArray<Language>) {
  const paths = ["clients", adapters, "test/system/java"]
  const tree = version === "current" ? root : unpackSource(version, yield* tempDir, paths)
  return yield* Effect.forEach(
    selected,
    Effect.fnUntraced(function*(language) {
      const program: Program = yield* (builds[language] as Build)(tree, version)
      return { language, program }
    })
  )
})
