/**
 * Runs each release's own tests of the TypeScript library against the current library. A list of public names cannot
 * show that a call still behaves in the same way, but those tests can.
 *
 * In a release's source, the entry points of the package and the test node are replaced with the current ones. The
 * tests themselves are unchanged. Every test file of the library that imports an entry point is run.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { outdatedTests } from "./clientTests/outdated.ts"
import { current, type Released, released, unpackSource } from "./release.ts"

const entryPoints = ["src/index.ts", "src/promise.ts", "src/promise/testing.ts", "src/testing.ts", "src/fencing.ts"]
const replaced = [...entryPoints, "test/cli/support/RealNode.ts"]

export const runClientTests = async (directory: string): Promise<void> => {
  // oxlint-disable-next-line no-await-in-loop -- some tests use real time, so they should not compete for the CPU
  for (const release of Object.values(released)) await runTestsOf(release, unpackSource(release, directory, ["test"]))
}

/** Each release has its own process, because the library emits some warnings only once per process. */
const runTestsOf = async (release: Released, sources: string): Promise<void> => {
  const outdated = outdatedTests.get(release)
  const args = [
    join(current.directory, "node_modules/vitest/vitest.mjs"),
    "run",
    `--config=${join(import.meta.dirname, "clientTests/vitest.config.ts")}`,
    `--dir=${join(sources, "test")}`,
    ...outdated === undefined ? [] : [`--testNamePattern=^(?!.*(${outdated.join("|")})$)`],
    ...prepare(release, sources)
  ]
  const [code] = await once(spawn(process.execPath, args, { stdio: "inherit" }), "exit")
  if (code !== 0) throw new Error(`the current library fails the tests of ${release.version}`)
}

/** Connects a release's tests to the current library, and returns the files to run. */
const prepare = (release: Released, sources: string): ReadonlyArray<string> => {
  for (const file of replaced.filter((path) => existsSync(join(sources, path)))) {
    writeFileSync(join(sources, file), `export * from ${JSON.stringify(join(current.directory, file))}\n`)
  }
  const files = globSync(join(sources, "test/{client,fencing,testing}/*.test.ts")).filter(importsEntryPoint)
  if (files.length === 0) throw new Error(`found no tests of the library in ${release.version}`)
  return files
}

const importsEntryPoint = (file: string): boolean => {
  const text = readFileSync(file, "utf8")
  return entryPoints.some((path) => text.includes(`/${path}"`))
}
