/**
 * Holdfast's Python package in the comparison, with one thread per worker. Release 0.3.0, which uses only HTTP, is the
 * reference for the client's CPU time. The variable `PYTHON` selects the interpreter.
 */
import { Console, Effect } from "effect"
import { join } from "node:path"
import { pythonDependencies } from "../../../test/support/adapters/Toolchains.ts"
import { runSync } from "../../../test/support/Process.ts"
import { released, unpack } from "../../../test/support/Release.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import type { Package } from "../Package.ts"

const root = join(import.meta.dirname, "../../..")
const sources = "clients/python/src"
const python = process.env["PYTHON"] || "python3"
const hint = `set PYTHON to Python 3.11 or later with ${pythonDependencies.join(" and ")}`

const driver = (name: string, tree: string) => ({
  name,
  command: ["env", `PYTHONPATH=${join(tree, sources)}`, python, "-B", join(import.meta.dirname, "load.py")],
  // All clients would share one interpreter lock, unlike those of a real fleet.
  clientsMax: 32
})

const drivers = Effect.gen(function*() {
  if (runSync(python, ["-c", `import ${pythonDependencies.join()}`]).status !== 0) {
    return yield* Effect.as(Console.error(`Skipped, missing Python modules: ${hint}`), [])
  }
  const reference = yield* tempDir
  unpack(released["0.3.0"], reference, sources)
  return [driver("Holdfast, Python", root), driver("Holdfast, Python 0.3.0", reference)]
})

export const Python: Package = { needs: [python], hint, drivers }
