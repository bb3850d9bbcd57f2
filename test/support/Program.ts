/**
 * The `holdfast` command that tests start. `npm test` builds it once from `src/`, as for the package, which cuts
 * startup CPU time to a quarter. Elsewhere, such as in benchmarks, it is this clone's launcher.
 */
import { tmpdir } from "node:os"
import { join } from "node:path"

/** Where `build.ts` has put the program for this test run. */
const built = process.env["HOLDFAST_TEST_PROGRAM"]

/** This clone's launcher, which runs `src/` directly, as `npm start` does. */
export const sourceLauncher = join(import.meta.dirname, "../../bin/holdfast.js")

export const launcher = built === undefined ? sourceLauncher : join(built, "bin/holdfast.js")

/** Compiling modules dominates a command's startup time. */
export const compileCache = built === undefined
  ? join(tmpdir(), "holdfast-e2e-compile-cache")
  : join(built, "compile-cache")
