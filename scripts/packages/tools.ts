/**
 * Finds and runs the tools that build the client packages. The variable `PYTHON` selects an interpreter.
 */
import { Effect } from "effect"
import { execFile, spawnSync } from "node:child_process"
import { join } from "node:path"

export const root = join(import.meta.dirname, "../..")
export const pythonPackage = join(root, "clients/python")
export const goPackage = join(root, "clients/go")
export const kubernetesModule = join(goPackage, "kubernetes")

const succeeds = (command: string, ...args: ReadonlyArray<string>): boolean =>
  spawnSync(command, args, { stdio: "ignore" }).status === 0

/** The interpreter, if it is Python 3.15 or later and has all these modules. */
export const findPython = (...modules: ReadonlyArray<string>): string | undefined => {
  const test = "import importlib.util as u, sys; " +
    "sys.exit(sys.version_info < (3, 15) or not all(map(u.find_spec, sys.argv[1:])))"
  const python = process.env["PYTHON"] || "python3"
  return succeeds(python, "-c", test, ...modules) ? python : undefined
}

export const missingPython = (...modules: ReadonlyArray<string>): ReadonlyArray<string> =>
  findPython(...modules) === undefined ? [`Python 3.15 or later with ${modules.join(", ")}`] : []

const timeoutMillis = 900_000

/** Runs a program and returns its standard output. If it fails, the error has all of its output. */
export const exec = (
  cwd: string,
  [command = "", ...args]: ReadonlyArray<string>,
  env: Readonly<Record<string, string>> = {}
): Effect.Effect<string> =>
  Effect.callback((resume, signal) => {
    const options = { cwd, signal, timeout: timeoutMillis, env: { ...process.env, GOFLAGS: "-buildvcs=false", ...env } }
    execFile(command, args, options, (error, stdout) => {
      resume(error === null ? Effect.succeed(stdout) : Effect.die(new Error(`${error.message}${stdout}`)))
    })
  })
