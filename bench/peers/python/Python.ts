/**
 * Python in the comparison: Holdfast's package with threads and with asyncio, and the libraries that a Python program
 * would otherwise use. The variable `PYTHON` selects the interpreter.
 */
import { Console, Effect } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { pythonDependencies } from "../../../test/support/adapters/Toolchains.ts"
import { runSync } from "../../../test/support/Process.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import type { Driver, Package } from "../Package.ts"
import { output } from "../System.ts"

const sources = join(import.meta.dirname, "../../../clients/python/src")
const requirements = join(import.meta.dirname, "requirements.txt")
export const python = process.env["PYTHON"] || "python3"
const hint = `set PYTHON to Python 3.15 or later with pip, ${pythonDependencies.join(" and ")}`

const driverOf = (name: string, library: string, path: string): Driver => ({
  name,
  command: ["env", `PYTHONPATH=${path}`, python, "-B", join(import.meta.dirname, "load.py"), library],
  // All clients would share one interpreter lock, unlike those of a real fleet.
  clientsMax: 32
})

/** Has no drivers if the interpreter lacks one of these modules. */
const packageOf = (modules: ReadonlyArray<string>, drivers: Package["drivers"]): Package => ({
  needs: [python],
  hint,
  drivers: Effect.suspend(() =>
    runSync(python, ["-c", `import ${modules.join()}`]).status === 0
      ? drivers
      : Effect.as(Console.error(`Skipped, missing Python modules: ${hint}`), [])
  )
})

export const Python = packageOf(
  pythonDependencies,
  Effect.succeed([
    driverOf("Holdfast, Python", "holdfast", sources),
    driverOf("Holdfast, Python with asyncio", "holdfast-asyncio", sources)
  ])
)

/** Installs a library from PyPI, at its version in `requirements.txt`. */
const library = (project: string, title: string, driver: Pick<Driver, "name" | "polls">): Package =>
  packageOf(
    ["pip"],
    Effect.gen(function*() {
      const directory = yield* tempDir
      const flags = ["--quiet", "--no-compile", `--target=${directory}`, `--constraint=${requirements}`]
      yield* output(python, ["-m", "pip", "install", ...flags, project])
      const version = new RegExp(`^${project}==(.+)`, "m").exec(readFileSync(requirements, "utf8"))![1]
      return [{ ...driverOf(driver.name, project, directory), ...driver, version: `${title} ${version}` }]
    })
  )

export const Aetcd = library("aetcd", "aetcd", { name: "etcd, aetcd's lock" })

export const RedisPy = library("redis", "redis-py", { name: "One Redis, redis-py's lock", polls: true })
