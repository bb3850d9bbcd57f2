/**
 * Runs the example program's tests as users would: with Vitest unchanged, and with Jest after compiling them to
 * CommonJS and to ES modules.
 */
import { Effect } from "effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Project } from "./projects.ts"

const examples = join(import.meta.dirname, "../../../examples")
const files = ["report.ts", "report.test.ts"]

/** Adapts the example test to Jest, using the import that the test file's own comment recommends. */
const forJest = (code: string): string => {
  const [, line = ""] = /^ \* {5}(import .* from "@jest\/globals")$/m.exec(code) ?? []
  return code.replace(/^import .* from "vitest"$/m, line)
}

const compilerOptions = {
  strict: true,
  target: "es2022",
  lib: ["es2022", "dom"],
  module: "nodenext",
  types: [],
  skipLibCheck: true,
  rewriteRelativeImportExtensions: true,
  outDir: "out"
}

const write = ({ directory }: Project, name: string, type: string, codeOf: (code: string) => string): string => {
  const place = join(directory, name)
  mkdirSync(place)
  writeFileSync(join(place, "package.json"), JSON.stringify({ type }))
  writeFileSync(join(place, "tsconfig.json"), JSON.stringify({ compilerOptions, files }))
  for (const file of files) writeFileSync(join(place, file), codeOf(readFileSync(join(examples, file), "utf8")))
  return name
}

export const assertTestRunnersPass = Effect.fnUntraced(function*(project: Project) {
  const { run } = project
  yield* run("node_modules/.bin/vitest", "run", "--root", write(project, "vitest", "module", (code) => code))
  for (const type of ["commonjs", "module"]) {
    const place = write(project, `jest-${type}`, type, forJest)
    yield* run("node_modules/.bin/tsc", "-p", place)
    const config = JSON.stringify({ rootDir: `${place}/out`, transform: {} })
    yield* run("node", "--experimental-vm-modules", "node_modules/jest/bin/jest.js", "--config", config)
  }
})
