/** The linters, unit tests and recorded APIs of the Python and Go packages. */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { findPython, goPackage, kubernetesModule, pythonPackage, root } from "../../../scripts/packages/tools.ts"
import { apiListers, clientsDirectory, clientsSurface, kubernetesSurface } from "../../../scripts/surface/clients.ts"
import { assertFakeMatches } from "../../scenarios/fakes/Replay.ts"
import { adapters, etcdClient } from "../../support/adapters/Programs.ts"
import { go, pythonDependencies, pythonWith } from "../../support/adapters/Toolchains.ts"
import { has } from "../../support/Prerequisite.ts"
import { type Command, runIn } from "../../support/Process.ts"
import { previousRelease } from "../../support/Release.ts"
import { filesOf } from "../manual/Programs.ts"
import { assertRecordedIn } from "../RecordedApi.ts"
import { itSucceeds } from "../Succeeds.ts"
import { applicationSupport } from "./applications.ts"
import { controllerModule } from "./controllers.ts"
import { goTest } from "./goTest.ts"
import { withPublicTestsOf } from "./publicTests.ts"
import { pytest } from "./pytest.ts"
import { checkReleasedGoTests, checkReleasedPythonTests } from "./releasedTests.ts"
import { assertSamplesFailOver } from "./samples.ts"
import { checkAllGoCode } from "./staticcheck.ts"

const modules = [...pythonDependencies, "pytest", "ruff", "mypy", "psycopg"]
const python = findPython(...modules) ?? "python3"
const fleet = join(root, "bench/standing/fleet.py")
const backlog = join(root, "bench/backlog")
const features = join(root, "bench/features")
const peers = join(root, "bench/peers")
const onceHosts = join(root, "test/system/once/hosts")

const checkSurface = Effect.map(assertRecordedIn(clientsDirectory))
const inPython = (...args: Command) => runIn(pythonPackage)(python, "-m", ...args)
const inGo = (module: string, ...args: Command) => runIn(module, { GOFLAGS: "-buildvcs=false" })("go", ...args)
const vet = (...folders: ReadonlyArray<string>) => Effect.forEach(folders, (folder) => inGo(folder, "vet", "./..."))

describe.runIf(has(pythonWith(...modules)))("The Python package", () => {
  const programs = [
    join(adapters, "python"),
    join(peers, "python"),
    fleet,
    backlog,
    features,
    apiListers,
    ...filesOf("py")
  ]
  const sources = ["src", "tests", ...programs]
  const ruff = ["--config", "pyproject.toml", ...sources, applicationSupport, onceHosts]
  itSucceeds(
    "passes ruff",
    Effect.andThen(inPython("ruff", "check", ...ruff), inPython("ruff", "format", "--check", ...ruff))
  )
  itSucceeds("passes mypy --strict", inPython("mypy", ...sources))
  const wakeupMembers = "import asyncio; loop = asyncio.SelectorEventLoop(); loop._read_from_self, loop._ssock.recv"
  itSucceeds("relies on private members that asyncio has", runIn(pythonPackage)(python, "-c", wakeupMembers))
  itSucceeds("passes pytest", pytest(python, pythonPackage))
  itSucceeds(
    "has a fake that responds like a real node",
    assertFakeMatches((...files) => runIn(pythonPackage, { PYTHONPATH: "src" })(python, "tests/replay.py", ...files))
  )
  itSucceeds(
    "has public tests that need no private test",
    Effect.flatMap(withPublicTestsOf(root, "python"), (copy) => pytest(python, copy, "--setup-plan"))
  )
  itSucceeds("passes the tests of the previous release", checkReleasedPythonTests(python), previousRelease)
})

describe.runIf(has(go))("The Go package", () => {
  const programs = [adapters, controllerModule, peers, backlog, features, apiListers, onceHosts, ...filesOf("go")]
  const unformatted = runIn(goPackage)("gofmt", "-l", ".", ...programs)
  itSucceeds("passes gofmt", Effect.map(unformatted, (files) => assert.strictEqual(files, "")))
  itSucceeds("passes go vet", vet(goPackage, join(adapters, "go")))
  itSucceeds("passes Staticcheck, like all other Go code", checkAllGoCode, etcdClient)
  // Most of the time goes into compiling the standard library for the race detector, so skip what tests do not need.
  itSucceeds("passes go test -race", goTest(goPackage, "-race", "-gcflags=all=-dwarf=false"))
  const replay = ["test", "-count=1", "-vet=all", "-tags=replay", "-run=Replay", "./internal/memory", "-args"]
  itSucceeds(
    "has a fake that responds like a real node",
    assertFakeMatches((...files) => inGo(goPackage, ...replay, ...files))
  )
  itSucceeds("has public tests that need no private test", Effect.flatMap(withPublicTestsOf(root, "go"), vet))
  itSucceeds("passes the tests of the previous release", checkReleasedGoTests("."), previousRelease)
})

describe.runIf(has(go, pythonWith(...modules)))("Python and Go", () => {
  itSucceeds("the APIs equal their snapshot", checkSurface(clientsSurface(python)))
  itSucceeds("the sample files wait for an unresponsive node only once", assertSamplesFailOver(python))
})

describe.runIf(has(go))("The Kubernetes adapter", () => {
  itSucceeds("passes go test", goTest(kubernetesModule))
  itSucceeds("passes the tests of the previous release", checkReleasedGoTests("kubernetes"), previousRelease)
  itSucceeds("has the API of its snapshot", checkSurface(kubernetesSurface))
  itSucceeds("passes go vet", vet(kubernetesModule, controllerModule))
})
