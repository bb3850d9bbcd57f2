/**
 * Tries to detect a mutant, in its own process.
 */
import { Effect } from "effect"
import { cpSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { outputOf, runProgram } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { type Mutant, mutatedFile } from "./Mutant.ts"

/** The first seed that detects the bug (0 if none is used) and the violation, or null if the bug survived. */
type Detection = { readonly seed: number; readonly message: string } | null

const root = join(import.meta.dirname, "../../..")
const program = join(import.meta.dirname, "worker", "main.ts")

export const runMutant = Effect.fnUntraced(function*(mutant: Mutant, millisMax: number) {
  if (mutant.test !== undefined) return yield* runWithTest(mutant, mutant.test)
  const env = { ...process.env, HOLDFAST_MUTANT: mutant.name, HOLDFAST_MUTANT_MILLIS: String(millisMax) }
  const output = yield* outputOf([process.execPath, program], { cwd: root, env, timeoutMillis: 2 * millisMax + 30_000 })
  return JSON.parse(output) as Detection
})

const copied = ["src", "test", "scripts", "package.json", "tsconfig.json", "vitest.config.ts"]

/** Runs a mutant's test file in a copy of the project, because Vitest bypasses the module load hook. */
const runWithTest = Effect.fnUntraced(function*(mutant: Mutant, test: string) {
  const cwd = yield* tempDir
  for (const part of copied) cpSync(join(root, part), join(cwd, part), { recursive: true })
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
  writeFileSync(join(cwd, "src", mutant.file), mutatedFile(mutant))
  const args = [join(root, "node_modules/vitest/vitest.mjs"), "run", "--project=unit", "--project=real-time", test]
  // CI must not count the expected failures.
  const env = { ...process.env, TEST_RESULTS_FILE: "" }
  const { code, stderr } = yield* runProgram(process.execPath, args, "", { cwd, env })
  const message = /AssertionError.*/.exec(stderr)?.[0]
  return code === 0 || message === undefined ? null : { seed: 0, message }
}, Effect.scoped)
