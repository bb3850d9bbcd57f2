/**
 * Tries to detect a mutant, in its own process.
 */
import { Effect } from "effect"
import { cpSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { outputOf, runProgram } from "../../support/Process.ts"
import { compileCache } from "../../support/Program.ts"
import { tempDir } from "../../support/TempDir.ts"
import type { Harness } from "../Chunk.ts"
import { type Mutant, mutatedFile } from "./Mutant.ts"

/** The first seed that detects the bug (0 if none is used) and the violation, or null if the bug survived. */
type Detection = { readonly seed: number; readonly message: string } | null

const root = join(import.meta.dirname, "../../..")
const program = join(import.meta.dirname, "worker", "main.ts")
const replay = join(import.meta.dirname, "../replay/main.ts")

// Most searches take less time than compiling the source.
const environment = { NODE_COMPILE_CACHE: compileCache, ...process.env }

export const runMutant = Effect.fnUntraced(function*(mutant: Mutant, millisMax: number) {
  if (mutant.test !== undefined) return yield* runWithTest(mutant, mutant.test)
  const variables = { HOLDFAST_MUTANT: mutant.name, HOLDFAST_MUTANT_MILLIS: String(millisMax) }
  const env = { ...environment, ...variables }
  const output = yield* outputOf([process.execPath, program], { cwd: root, env, timeoutMillis: 2 * millisMax + 30_000 })
  const found: Detection = JSON.parse(output)
  if (found !== null && mutant.explored === undefined) yield* assertPasses(mutant.drive ?? "core", found.seed)
  return found
})

const passed = new Set<string>()

/** A seed that fails without the bug would seem to detect every mutant. */
const assertPasses = Effect.fnUntraced(function*(harness: Harness, seed: number) {
  const run = `--harness ${harness} --seed ${seed}`
  if (passed.has(run)) return
  const { code } = yield* runProgram(process.execPath, [replay, ...run.split(" ")], "", { env: environment })
  if (code !== 0) throw new Error(`the seed fails without the bug. To replay: npm run sim:replay -- ${run}`)
  passed.add(run)
})

const copied = ["bin", "src", "test", "scripts", "package.json", "tsconfig.json", "vitest.config.ts"]

/** Runs a mutant's test file in a copy of the project, because Vitest bypasses the module load hook. */
const runWithTest = Effect.fnUntraced(function*(mutant: Mutant, test: string) {
  const cwd = yield* tempDir
  for (const part of copied) cpSync(join(root, part), join(cwd, part), { recursive: true })
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
  writeFileSync(join(cwd, "src", mutant.file), mutatedFile(mutant))
  const projects = ["unit", "schedules", "real-time"].map((name) => `--project=${name}`)
  const args = [join(root, "node_modules/vitest/vitest.mjs"), "run", ...projects, test]
  // CI must not count the expected failures.
  const env = { ...process.env, TEST_RESULTS_FILE: "" }
  const { code, stderr } = yield* runProgram(process.execPath, args, "", { cwd, env })
  const message = /AssertionError.*/.exec(stderr)?.[0]
  return code === 0 || message === undefined ? null : { seed: 0, message }
}, Effect.scoped)
