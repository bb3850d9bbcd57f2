/**
 * Holdfast's Python package in the comparison, with one thread per worker. The variable `PYTHON` selects the
 * interpreter.
 */
import { Console, Effect } from "effect"
import { join } from "node:path"
import { pythonDependencies } from "../../../test/support/adapters/Toolchains.ts"
import { runSync } from "../../../test/support/Process.ts"
import type { Package } from "../Package.ts"

const sources = join(import.meta.dirname, "../../../clients/python/src")
export const python = process.env["PYTHON"] || "python3"
const hint = `set PYTHON to Python 3.11 or later with ${pythonDependencies.join(" and ")}`

const driver = {
  name: "Holdfast, Python",
  command: ["env", `PYTHONPATH=${sources}`, python, "-B", join(import.meta.dirname, "load.py")],
  // All clients would share one interpreter lock, unlike those of a real fleet.
  clientsMax: 32
}

const drivers = Effect.gen(function*() {
  if (runSync(python, ["-c", `import ${pythonDependencies.join()}`]).status !== 0) {
    return yield* Effect.as(Console.error(`Skipped, missing Python modules: ${hint}`), [])
  }
  return [driver]
})

export const Python: Package = { needs: [python], hint, drivers }
