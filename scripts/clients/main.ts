/**
 * `npm run check -- clients`: checks the Python and Go packages. It runs their linters and unit tests, the
 * conformance suite for all four languages, and the README programs from installed packages. `--only TEXT` runs only
 * the conformance scenarios whose titles contain the text, and `--only applications` runs only the Python
 * applications. Without the tools, which requirements.txt lists for Python, it exits with 77.
 */
import { Console, Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import { join } from "node:path"
import * as Cluster from "../../test/conformance/Cluster.ts"
import * as Suite from "../../test/conformance/Suite.ts"
import { optionsOf } from "../CommandLine.ts"
import { apiListers, checkSurface, clientsSurface } from "../surface/clients.ts"
import { applicationSupport, checkApplications, missingForApplications } from "./applications.ts"
import * as Controllers from "./controllers.ts"
import { compete, install } from "./installed.ts"
import { missingJava } from "./maven.ts"
import { checkReleasedGoTests, checkReleasedPythonTests } from "./releasedTests.ts"
import { checkSamples } from "./samples.ts"
import { subjects } from "./subjects.ts"
import {
  adapters,
  exec,
  findPython,
  goPackage,
  missingGo,
  missingPython,
  oldestPython,
  pythonPackage,
  step
} from "./tools.ts"

const { only } = optionsOf("npm run check -- clients [--only TEXT]", { options: { only: { type: "string" } } }).values

const modules = ["h11", "wsproto", "pytest", "ruff", "mypy", "flit_core", "pip"]
const missing = [...missingPython(...modules), ...missingGo(), ...missingJava()]
if (missing.length > 0) {
  console.log(`This check needs ${missing.join(", and ")}. PYTHON selects the interpreter.`)
  process.exit(77)
}
const python = findPython(...modules)!
process.env["PYTHON"] = python

// These run beside the conformance suite, which mostly waits. With a low priority they do not delay its leases.
const inPython = (...args: ReadonlyArray<string>) => exec(pythonPackage, ["nice", python, "-m", ...args])
const inGo = (...args: ReadonlyArray<string>) => exec(goPackage, ["nice", ...args])
const pythonSources = ["src", "tests", join(adapters, "python"), apiListers]
const ruff = ["--config", "pyproject.toml", ...pythonSources, applicationSupport]

const pythonChecks = Effect.all([
  step("ruff", Effect.andThen(inPython("ruff", "check", ...ruff), inPython("ruff", "format", "--check", ...ruff))),
  step("mypy --strict", inPython("mypy", ...pythonSources)),
  step("pytest", inPython("pytest", "--quiet")),
  step("the Python tests of each release pass", checkReleasedPythonTests(python)),
  ...oldestPython() === undefined
    ? []
    : [step("pytest on Python 3.11", exec(pythonPackage, ["nice", oldestPython()!, "-m", "pytest", "--quiet"]))]
])

const goChecks = Effect.all([
  step(
    "gofmt",
    Effect.map(inGo("gofmt", "-l", ".", import.meta.dirname, apiListers), (files) => assert.equal(files, ""))
  ),
  step(
    "go vet",
    Effect.forEach([goPackage, join(adapters, "go")], (path) => exec(path, ["nice", "go", "vet", "./..."]))
  ),
  // Most of the time goes into compiling the standard library for the race detector, so skip what tests do not need.
  step("go test -race", inGo("go", "test", "-race", "-vet=off", "-gcflags=all=-dwarf=false", "./...")),
  step("the Go tests of each release pass", checkReleasedGoTests(".")),
  step("the Python and Go APIs equal their snapshot", checkSurface(clientsSurface(python))),
  step("the sample files wait for an unresponsive node only once", checkSamples(python))
])

const applications = (cluster: Cluster.Cluster) => {
  const needs = missingForApplications().join(", and ")
  return needs === ""
    ? step("FastAPI, Django and Celery keep their locks while the leader is killed", checkApplications(python, cluster))
    : Effect.as(Console.log(`skip   the Python applications need ${needs}`), true)
}

const clusterChecks = Effect.gen(function*() {
  const cluster = yield* Cluster.make
  if (only === "applications") return [yield* applications(cluster)]
  if (only !== undefined) return [yield* Suite.run(cluster, subjects, only)]
  const installing = yield* Effect.forkScoped(install(python, cluster))
  const [tooOld] = missingGo(26)
  const controller = tooOld === undefined ? yield* Effect.forkScoped(Controllers.prepare) : null
  const conforms = yield* Suite.run(cluster, subjects, "")
  yield* cluster.restart
  const title = "the installed README programs and holdfast run exclude each other while the leader is killed"
  const competes = yield* step(title, Effect.flatMap(Fiber.join(installing), (path) => compete(path, cluster)))
  const survive = yield* applications(cluster)
  if (controller === null) {
    yield* Console.log(`skip   the Kubernetes adapter needs ${tooOld}`)
    return [conforms, competes, survive]
  }
  const elects = yield* step(
    "the Kubernetes adapter passes its checks, and two managers take turns while the leader is killed",
    Effect.flatMap(Fiber.join(controller), (path) => Controllers.elect(path, cluster))
  )
  return [conforms, competes, survive, elects]
})

const checks = only === undefined ? [clusterChecks, pythonChecks, goChecks] : [clusterChecks]
const results = await Effect.runPromise(Effect.scoped(Effect.all(checks, { concurrency: "unbounded" })))
process.exitCode = results.flat().every(Boolean) ? 0 : 1
