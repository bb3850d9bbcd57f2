/**
 * `npm run check -- clients`: checks the Python and Go packages. It runs their linters and unit tests, the
 * conformance suite for all three languages, and the README programs from installed packages. `--only TEXT` runs only
 * the conformance scenarios whose titles contain the text. Without the tools, it exits with 77.
 */
import { Cause, Console, Effect, Fiber, type Scope } from "effect"
import assert from "node:assert/strict"
import { join } from "node:path"
import * as Cluster from "../../test/conformance/Cluster.ts"
import * as Suite from "../../test/conformance/Suite.ts"
import { optionsOf } from "../CommandLine.ts"
import { apiListers, checkClientsSurface } from "../surface/clients.ts"
import { compete, install } from "./installed.ts"
import { checkSamples } from "./samples.ts"
import { subjects } from "./subjects.ts"
import { adapters, exec, findPython, goPackage, missingGo, missingPython, pythonPackage } from "./tools.ts"

const { only } = optionsOf("npm run check -- clients [--only TEXT]", { options: { only: { type: "string" } } }).values

const modules = ["httpx", "pytest", "ruff", "mypy", "flit_core", "pip"]
const missing = [...missingPython(...modules), ...missingGo()]
if (missing.length > 0) {
  console.log(`This check needs ${missing.join(", and ")}. PYTHON selects the interpreter.`)
  process.exit(77)
}
const python = findPython(...modules)!
process.env["PYTHON"] = python

const step = (title: string, work: Effect.Effect<unknown, never, Scope.Scope>) =>
  Effect.matchCauseEffect(work, {
    onSuccess: () => Effect.as(Console.log(`ok     ${title}`), true),
    onFailure: (cause) => Effect.as(Console.log(`FAILED ${title}\n${Cause.pretty(cause)}`), false)
  })

// These run beside the conformance suite, which mostly waits. With a low priority they do not delay its leases.
const inPython = (...args: ReadonlyArray<string>) => exec(pythonPackage, ["nice", python, "-m", ...args])
const inGo = (...args: ReadonlyArray<string>) => exec(goPackage, ["nice", ...args])
const pythonSources = ["src", "tests", join(adapters, "python"), apiListers]
const ruff = ["--config", "pyproject.toml", ...pythonSources]

const pythonChecks = Effect.all([
  step("ruff", Effect.andThen(inPython("ruff", "check", ...ruff), inPython("ruff", "format", "--check", ...ruff))),
  step("mypy --strict", inPython("mypy", ...pythonSources)),
  step("pytest", inPython("pytest", "--quiet"))
])

const goChecks = Effect.all([
  step("gofmt", Effect.map(inGo("gofmt", "-l", ".", adapters, apiListers), (files) => assert.equal(files, ""))),
  step("go vet", inGo("go", "vet", "./...")),
  // Most of the time goes into compiling the standard library for the race detector, so skip what tests do not need.
  step("go test -race", inGo("go", "test", "-race", "-vet=off", "-gcflags=all=-dwarf=false", "./...")),
  step("the released Python and Go APIs are unchanged", checkClientsSurface(python)),
  step("the sample files wait for an unresponsive node only once", checkSamples(python))
])

const clusterChecks = Effect.gen(function*() {
  const cluster = yield* Cluster.make
  if (only !== undefined) return [yield* Suite.run(cluster, subjects, only)]
  const installing = yield* Effect.forkScoped(install(python, cluster))
  const conforms = yield* Suite.run(cluster, subjects, "")
  yield* Effect.forEach(cluster.nodes().filter((node) => !node.isRunning()), ({ start }) => start)
  const title = "the installed README programs and holdfast run exclude each other while the leader is killed"
  return [conforms, yield* step(title, Effect.flatMap(Fiber.join(installing), (path) => compete(path, cluster)))]
})

const checks = only === undefined ? [clusterChecks, pythonChecks, goChecks] : [clusterChecks]
const results = await Effect.runPromise(Effect.scoped(Effect.all(checks, { concurrency: "unbounded" })))
process.exitCode = results.flat().every(Boolean) ? 0 : 1
