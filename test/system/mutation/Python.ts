/** Leases and renewal in the Python client. mutmut generates the mutants, and pytest runs on a copy of the package. */
import { Effect } from "effect"
import { join } from "node:path"
import { findPython, pythonPackage } from "../../../scripts/packages/tools.ts"
import { pythonDependencies, pythonWith } from "../../support/adapters/Toolchains.ts"
import { runIn } from "../../support/Process.ts"
import type { Area, Mutant } from "./Area.ts"
import { equivalents } from "./equivalents/Python.ts"
import { copyOf, prepareTests, withReplacement } from "./PackageCopy.ts"

/** Generating mutants needs none of the other dependencies of these packages. */
const tools = ["mutmut==3.8.1", "libcst==1.9.0"]
const modules = [...pythonDependencies, "pip", "pytest"]
const files = ["acquisition", "lock", "renewer", "session", "session_pool"].map((name) => `src/holdfast/_${name}.py`)

/** The fastest tests are first, because a run ends at its first failure. */
const testFiles = [
  ["acquisition", "session", "renewer", "session_reuse", "ownership", "diagnosis", "lease", "lease_rules"],
  ["outage", "completion"],
  ["acquire_window", "driver", "failover", "streaming", "client", "async_client", "blocks", "cancellation"]
].flat().map((name) => `tests/test_${name}.py`)
const publicTestFiles = ["client", "async_client", "blocks", "reentrancy", "abort", "once"]
  .map((name) => `tests/public/test_${name}.py`)

/** Ends an infinite loop long before the timeout of the whole run. The slowest test takes a few seconds. */
const testTimeout = ["-o", "faulthandler_timeout=60", "-o", "faulthandler_exit_on_timeout=true"]

interface Mutation extends Omit<Mutant, "test"> {
  readonly from: number
  readonly to: number
  readonly replacement: string
}

const mutants = Effect.gen(function*() {
  const [directory, program] = [yield* copyOf(pythonPackage), findPython(...modules)!]
  const run = runIn(directory, { PYTHONPATH: "tools" })
  yield* run(program, "-m", "pip", "install", "--no-deps", "--no-compile", "--target=tools", ...tools)
  const listing = yield* run(program, join(import.meta.dirname, "list_mutants.py"), ...files)
  const mutations: ReadonlyArray<Mutation> = JSON.parse(listing)

  // By default, Python reuses bytecode if the source has the same size and was written in the same second.
  const compile = (path: string) => run(program, "-m", "compileall", "-f", "--invalidation-mode=checked-hash", path)
  yield* compile("src")
  const pytest = [program, "-m", "pytest", "-x", "--tb=no", ...testTimeout, ...testFiles, ...publicTestFiles]
  const tests = yield* prepareTests(directory, pytest, /^FAILED/)
  return mutations.map(({ change, file, line, ...edit }): Mutant => {
    const compileAndTest = Effect.andThen(compile(file), tests).pipe(
      Effect.catch((error) => error.message.includes("SyntaxError") ? Effect.succeed("invalid" as const) : error)
    )
    const test = withReplacement(join(directory, file), edit, compileAndTest)
    return { file: `clients/python/${file}`, line, change, test }
  })
})

export const python: Area = { name: "python", needs: [pythonWith(...modules)], mutants, equivalents }
