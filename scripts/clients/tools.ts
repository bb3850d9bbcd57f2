/**
 * Finds and runs the Python and Go tools. The variable `PYTHON` selects an interpreter.
 */
import { Cause, Console, Effect, type Scope } from "effect"
import { execFile, spawnSync } from "node:child_process"
import { join } from "node:path"

export const root = join(import.meta.dirname, "../..")
export const pythonPackage = join(root, "clients/python")
export const goPackage = join(root, "clients/go")
export const kubernetesModule = join(goPackage, "kubernetes")
export const adapters = join(import.meta.dirname, "adapters")

const succeeds = (command: string, ...args: ReadonlyArray<string>): boolean =>
  spawnSync(command, args, { stdio: "ignore" }).status === 0

/** The first Python 3.11 or later that has all these modules. Debian's packages are only for `/usr/bin/python3`. */
export const findPython = (...modules: ReadonlyArray<string>): string | undefined => {
  const test = "import importlib.util as u, sys; " +
    "sys.exit(sys.version_info < (3, 11) or not all(map(u.find_spec, sys.argv[1:])))"
  const { PYTHON: chosen } = process.env
  return (chosen ? [chosen] : ["python3", "/usr/bin/python3"]).find((path) => succeeds(path, "-c", test, ...modules))
}

/** Debian's Python, if it is the oldest version that the package supports and can run its unit tests. */
export const oldestPython = (): string | undefined =>
  ["/usr/bin/python3"].find((path) =>
    succeeds(path, "-c", "import wsproto, pytest, sys; assert sys.version_info[1] == 11")
  )

export const missingPython = (...modules: ReadonlyArray<string>): ReadonlyArray<string> =>
  findPython(...modules) === undefined ? [`Python 3.11 or later with ${modules.join(", ")}`] : []

export const missingGo = (oldestMinor = 19): ReadonlyArray<string> => {
  const minor = /go1\.(\d+)/.exec(spawnSync("go", ["version"], { encoding: "utf8" }).stdout ?? "")?.[1]
  return Number(minor) >= oldestMinor ? [] : [`Go 1.${oldestMinor} or later`]
}

/** The environment for a Go module that has dependencies. `go.sum` pins them. */
export const withGoModules = { GOPROXY: process.env["GOPROXY"] ?? "" }

/** Runs a program and returns its standard output. If it fails, the error has all of its output. */
export const exec = (
  cwd: string,
  [command = "", ...args]: ReadonlyArray<string>,
  env: Readonly<Record<string, string>> = {}
): Effect.Effect<string> =>
  Effect.callback((resume, signal) => {
    // The Go client has no dependencies, so nothing may be downloaded.
    const options = { cwd, signal, env: { ...process.env, GOPROXY: "off", GOFLAGS: "-buildvcs=false", ...env } }
    execFile(command, args, options, (error, stdout) => {
      resume(error === null ? Effect.succeed(stdout) : Effect.die(new Error(`${error.message}${stdout}`)))
    })
  })

/** Runs one part of a check, prints its result, and returns whether it has passed. */
export const step = (title: string, work: Effect.Effect<unknown, never, Scope.Scope>) =>
  Effect.matchCauseEffect(work, {
    onSuccess: () => Effect.as(Console.log(`ok     ${title}`), true),
    onFailure: (cause) => Effect.as(Console.log(`FAILED ${title}\n${Cause.pretty(cause)}`), false)
  })
