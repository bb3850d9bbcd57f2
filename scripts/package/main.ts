/**
 * `npm run check -- package` tests the package as users get it: packed as npm would publish it, checked by publint and
 * attw, then installed without a lock file and used in every supported way. New releases of other tools can break it,
 * so this check is useful even when nothing here has changed.
 *
 * publint, attw and the projects' dependencies are downloaded on demand. `--node FILE` runs the projects with another
 * Node binary. The check exits with 1 on any failure.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, dirname, join, resolve } from "node:path"
import { optionsOf } from "../CommandLine.ts"
import { startFromEnvironment, withCluster } from "./cluster.ts"
import { runIn } from "./Command.ts"
import {
  assertImportHint,
  assertNoDependencies,
  effectOldest,
  install,
  repositoryOf,
  useAlone,
  useWithEffect
} from "./projects.ts"
import { runTestRunners } from "./runners.ts"
import { installToolchains, oldestNode, runBundled, runOnRuntimes } from "./toolchains.ts"
import { compileEffects, compilePromises } from "./types.ts"

const { values: { node = process.execPath } } = optionsOf("npm run check -- package [--node FILE]", {
  options: { node: { type: "string" } }
})
// The user projects find Node on the PATH. The build uses the repository's Node.
process.env["PATH"] = [dirname(resolve(node)), process.env["PATH"]].join(delimiter)

/** The tarball that `.ci/run` has already packed for all its checks, if any. */
const packed = process.env["PACKAGE_FILE"]

const tools = ["--yes", "--package=publint@0.3.25", "--package=@arethetypeswrong/cli@0.18.5"]

const root = join(import.meta.dirname, "../..")
const directory = mkdtempSync(join(tmpdir(), "holdfast-package-"))
const at = (name: string) => join(directory, name)
const run = runIn(root)

/** Runs a step, and prints its name and duration. */
const step = async <A>(name: string, work: () => A | Promise<A>): Promise<A> => {
  const startedAt = performance.now()
  const result = await work()
  console.log(`${name}: ${((performance.now() - startedAt) / 1000).toFixed(0)} s`)
  return result
}

try {
  if (packed === undefined) await step("pack", () => run("npm", "pack", "--silent", "--pack-destination", directory))
  const file = packed ?? at(readdirSync(directory).find((name) => name.endsWith(".tgz")) ?? "")
  await step("publint", () => run("npx", ...tools, "publint", file, "--strict"))
  // The entries for Effect programs are ES modules, as `effect` itself is.
  await step("attw", () => run("npx", ...tools, "attw", file, "--ignore-rules", "cjs-resolves-to-esm"))
  const alone = install(at("alone"), file)
  assertNoDependencies(alone)
  assertImportHint(alone)
  await withCluster(alone.directory, async (nodes) => {
    await step("alone", () => useAlone(alone, nodes))
    const toolchains = await step("install runtimes and tools", () => installToolchains(at("elsewhere"), file))
    await step("with each Node, Bun and Deno", () => runOnRuntimes(toolchains, nodes))
    await step("start a node on the oldest Node", () => startFromEnvironment(toolchains.directory, oldestNode))
    await step("in bundles", () => runBundled(toolchains))
    await step("with each TypeScript", () => compilePromises(toolchains))
    await step("with Jest and Vitest", () => runTestRunners(toolchains))
    const extra = (effect: string) => {
      const project = install(at(effect.replace("@", "-")), file, effect, "@types/node@24")
      useWithEffect(project, nodes)
      return project
    }
    await step(`with ${effectOldest}`, () => extra(effectOldest))
    const newest = await step("with the newest effect 4", () => extra("effect@4"))
    await step("with each TypeScript and effect 4", () => compileEffects(newest, toolchains))
    await step("with effect 3", () => {
      const older = install(at("effect-3"), file, "effect@3")
      assertImportHint(older)
      useAlone(older, nodes)
    })
    // Otherwise the next install would reuse the output of `npm pack` instead of building.
    rmSync(join(root, "dist"), { recursive: true, force: true })
    await step("from a folder", () => useAlone(install(at("folder"), root), nodes))
    await step("from a git URL", () => useAlone(install(at("git"), repositoryOf(at("repository"))), nodes))
  })
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
} finally {
  rmSync(directory, { recursive: true, force: true })
}
