/**
 * Builds the wheel of the Python client, for `npm run check -- clients`.
 */
import { Effect } from "effect"
import { globSync } from "node:fs"
import { join } from "node:path"
import { exec, findPython, pythonPackage } from "./tools.ts"

/** Returns the path of the wheel. pip downloads the build backend only if it is not installed. */
export const buildWheel = Effect.fnUntraced(function*(directory: string) {
  const offline = findPython("pip", "flit_core")
  const python = offline ?? findPython("pip")
  if (python === undefined) return yield* Effect.die(new Error("The wheel needs Python 3.15 or later with pip."))
  const flags = offline === undefined ? [] : ["--no-index", "--no-build-isolation"]
  yield* exec(directory, [python, "-m", "pip", "wheel", "--no-deps", ...flags, "--wheel-dir", directory, pythonPackage])
  return join(directory, globSync("holdfast_client-*.whl", { cwd: directory })[0]!)
})
