/**
 * Runs the previous release's tests of the TypeScript library against the current library. A list of public names
 * cannot show that a call still behaves in the same way, but those tests can.
 *
 * In that release's source, the entry points of the package and the test node are replaced with the current ones. The
 * tests themselves are unchanged. Every test file of the library that imports an entry point is run.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { has } from "../../support/Prerequisite.ts"
import { runProgram } from "../../support/Process.ts"
import { previous, previousRelease, unpackSource } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { outdatedTests } from "./clientTests/outdated.ts"

const root = join(import.meta.dirname, "../../..")

const entryPoints = ["src/index.ts", "src/promise.ts", "src/promise/testing.ts", "src/testing.ts", "src/fencing.ts"]
const replaced = [...entryPoints, "test/cli/support/RealNode.ts"]

const assertPassesTests = Effect.gen(function*() {
  const sources = unpackSource(previous, yield* tempDir, ["test"])
  const args = [
    join(root, "node_modules/vitest/vitest.mjs"),
    "run",
    `--config=${join(import.meta.dirname, "clientTests/vitest.config.ts")}`,
    `--dir=${join(sources, "test")}`,
    `--testNamePattern=^(?!.*(${outdatedTests.join("|")}))`,
    ...prepare(sources)
  ]
  const { code, stderr, stdout } = yield* runProgram(process.execPath, args, "", { cwd: root })
  assert.strictEqual(code, 0, stdout + stderr)
})

/** Connects the release's tests to the current library, and returns the files to run. */
const prepare = (sources: string): ReadonlyArray<string> => {
  for (const file of replaced.filter((path) => existsSync(join(sources, path)))) {
    writeFileSync(join(sources, file), `export * from ${JSON.stringify(join(root, file))}\n`)
  }
  const files = globSync(join(sources, "test/{client,fencing,testing}/*.test.ts")).filter(importsEntryPoint)
  if (files.length === 0) throw new Error(`found no tests of the library in ${previous.version}`)
  return files
}

const importsEntryPoint = (file: string): boolean => {
  const text = readFileSync(file, "utf8")
  return entryPoints.some((path) => text.includes(`/${path}"`))
}

it.live.runIf(has(previousRelease))(
  `the current library passes the tests of ${previous.version}`,
  () => assertPassesTests
)
