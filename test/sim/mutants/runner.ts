/**
 * Tries to detect a mutant, in its own process.
 */
import { execFile } from "node:child_process"
import { cp, mkdtemp, rm, symlink, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { type Mutant, mutatedFile } from "./Mutant.ts"

export interface MutantResult {
  readonly mutant: Mutant
  /** The first seed that detects the bug (0 if none is used) and the violation, or null if it survived. */
  readonly found: { readonly seed: number; readonly message: string } | null
  readonly millis: number
}

const run = promisify(execFile)
const program = join(import.meta.dirname, "worker", "main.ts")

export const runMutant = async (mutant: Mutant, millisMax: number): Promise<MutantResult> => {
  if (mutant.test !== undefined) return runWithTest(mutant, mutant.test)
  const env = { ...process.env, HOLDFAST_MUTANT: mutant.name, HOLDFAST_MUTANT_MILLIS: String(millisMax) }
  const options = { env, timeout: 2 * millisMax + 30_000 }
  const { stdout } = await run(process.execPath, [program], options)
  return { mutant, ...JSON.parse(stdout) }
}

const root = join(import.meta.dirname, "../../..")
const copied = ["src", "test", "scripts", "package.json", "tsconfig.json", "vitest.config.ts"]

/** Runs a mutant's test file in a copy of the project, because Vitest bypasses the module load hook. */
const runWithTest = async (mutant: Mutant, test: string): Promise<MutantResult> => {
  const startedAt = performance.now()
  const copy = await mkdtemp(join(tmpdir(), "holdfast-mutant-"))
  try {
    await Promise.all(copied.map((part) => cp(join(root, part), join(copy, part), { recursive: true })))
    await symlink(join(root, "node_modules"), join(copy, "node_modules"))
    await writeFile(join(copy, "src", mutant.file), mutatedFile(mutant))
    const vitest = join(root, "node_modules", "vitest", "vitest.mjs")
    const message = await run(process.execPath, [vitest, "run", "--project=unit", "--project=real-time", test], {
      cwd: copy,
      // CI must not count the expected failures.
      env: { ...process.env, TEST_RESULTS_FILE: "" },
      timeout: 600_000
    }).then(
      () => null,
      ({ stderr = "" }: { readonly stderr?: string }) => /AssertionError.*/.exec(stderr)?.[0] ?? null
    )
    return { mutant, found: message === null ? null : { seed: 0, message }, millis: performance.now() - startedAt }
  } finally {
    await rm(copy, { recursive: true })
  }
}
