/**
 * The package as users get it: packed as npm would publish it, then installed without a lock file and used in every
 * supported way. New releases of other tools can break it, so these tests are useful even without a change here.
 * `--node FILE` runs the projects with another Node binary.
 */
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { startWithAllPorts } from "../../support/DevCluster.ts"
import { runIn } from "../../support/Process.ts"
import { nightly } from "../Options.ts"
import { packageFile } from "../PackageFile.ts"
import { assertServes, assertStartsFromEnvironment } from "./nodes.ts"
import type { Nodes } from "./programs.ts"
import {
  assertImportHint,
  assertWorksAlone,
  assertWorksWithEffect,
  effectOldest,
  install,
  nodeBinary,
  repository
} from "./projects.ts"
import { assertSurvivesRemovedFiles } from "./removedFiles.ts"
import { assertTestRunnersPass } from "./runners.ts"
import { assertBundlesRun, assertRunsOnRuntimes, oldestNode, tools } from "./toolchains.ts"
import { assertEffectsCompile, assertPromisesCompile } from "./types.ts"

const root = join(import.meta.dirname, "../../..")

const prepare = Effect.gen(function*() {
  const file = yield* packageFile
  const [alone, toolchains] = [yield* install(file), yield* install(file, ...tools)]
  const launcher = join(alone.directory, "node_modules/holdfast/bin/holdfast.js")
  const started = yield* startWithAllPorts({ cwd: alone.directory, program: [nodeBinary, launcher] })
  const all = (port: keyof Nodes) => started.map((node) => node[port]!)
  const nodes: Nodes = { rpc: all("rpc"), http: all("http"), redis: all("redis"), etcd: all("etcd") }
  return { alone, file, nodes, toolchains }
})

class Setup extends Context.Service<Setup, Effect.Success<typeof prepare>>()("test/package/Setup") {}

const assertLinterPasses = (...command: ReadonlyArray<string>) =>
  runIn(root)("npx", "--yes", "--package=publint@0.3.25", "--package=@arethetypeswrong/cli@0.18.5", ...command)

layer(Layer.effect(Setup, prepare), { excludeTestServices: true })("The package", (it) => {
  it.effect("passes publint", () => Setup.use(({ file }) => assertLinterPasses("publint", file, "--strict")))

  // The entries for Effect programs are ES modules, as `effect` itself is.
  it.effect("passes attw", () =>
    Setup.use(({ file }) => assertLinterPasses("attw", file, "--ignore-rules", "cjs-resolves-to-esm")))

  it.effect("runs nodes that serve locks, metrics and pages", () =>
    Setup.use(({ nodes }) => Effect.forEach(nodes.http, assertServes)))

  it.effect("works alone, and installs no dependencies", () =>
    Effect.gen(function*() {
      const { alone, nodes } = yield* Setup
      const installed = readdirSync(join(alone.directory, "node_modules")).filter((name) => !name.startsWith("."))
      assert.deepStrictEqual(installed, ["holdfast"])
      yield* assertImportHint(alone)
      yield* assertWorksAlone(alone, nodes)
    }))

  it.effect("keeps its locks through a reconnect and a fallback after its files are deleted", () =>
    Effect.gen(function*() {
      const { file, nodes } = yield* Setup
      yield* assertSurvivesRemovedFiles(yield* install(file), nodes)
    }))

  it.effect("works with each Node, Bun and Deno", () =>
    Setup.use(({ nodes, toolchains }) => assertRunsOnRuntimes(toolchains, nodes)))

  it.effect("starts a node on the oldest Node", () =>
    Setup.use(({ toolchains }) => assertStartsFromEnvironment(toolchains.directory, oldestNode)))

  it.effect("works in bundles", () => Setup.use(({ nodes, toolchains }) => assertBundlesRun(toolchains, nodes)))

  it.effect("compiles with each TypeScript", () => Setup.use(({ toolchains }) => assertPromisesCompile(toolchains)))

  it.effect("works with Jest and Vitest", () => Setup.use(({ toolchains }) => assertTestRunnersPass(toolchains)))

  it.effect(`works with ${effectOldest}`, () =>
    Effect.gen(function*() {
      const { file, nodes } = yield* Setup
      yield* assertWorksWithEffect(yield* install(file, effectOldest, "@types/node@26"), nodes)
    }))

  nightly(() => {
    it.effect("works with the newest effect 4, and compiles with each TypeScript", () =>
      Effect.gen(function*() {
        const { file, nodes, toolchains } = yield* Setup
        const project = yield* install(file, "effect@4", "@types/node@26")
        yield* assertWorksWithEffect(project, nodes)
        yield* assertEffectsCompile(project, toolchains)
      }))

    it.effect("works with effect 3 installed", () =>
      Effect.gen(function*() {
        const { file, nodes } = yield* Setup
        const project = yield* install(file, "effect@3")
        yield* assertImportHint(project)
        yield* assertWorksAlone(project, nodes)
      }))

    it.effect("installs from a folder", () =>
      Effect.gen(function*() {
        // Otherwise the install would reuse the output of `npm pack` instead of building.
        rmSync(join(root, "dist"), { recursive: true, force: true })
        yield* assertWorksAlone(yield* install(root), (yield* Setup).nodes)
      }))

    it.effect("installs from a git URL", () =>
      Effect.gen(function*() {
        yield* assertWorksAlone(yield* install(yield* repository), (yield* Setup).nodes)
      }))
  })
})
