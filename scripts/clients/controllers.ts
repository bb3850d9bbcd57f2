/**
 * Runs two controller-runtime managers, with the program from the README of the Kubernetes adapter. The first leads
 * while the leader node is killed, the second takes over after a shutdown, and a force-release then stops the second.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import type { Cluster } from "../../test/conformance/Cluster.ts"
import { tempDir } from "../../test/support/TestCluster.ts"
import { until } from "../../test/support/Until.ts"
import { checkSurface, kubernetesSurface } from "../surface/clients.ts"
import { checkReleasedGoTests } from "./releasedTests.ts"
import { exec, kubernetesModule, withGoModules } from "./tools.ts"

const controllerModule = join(import.meta.dirname, "controller")

const election = "elections/invoices"

const go = (module: string, ...args: ReadonlyArray<string>): Effect.Effect<string> =>
  exec(module, ["nice", "go", ...args], withGoModules)

/** Checks the adapter, and builds the program in a temporary directory. Returns that directory. */
export const prepare = Effect.gen(function*() {
  const program = readFileSync(join(controllerModule, "main.go"), "utf8")
  assert.ok(
    readFileSync(join(kubernetesModule, "README.md"), "utf8").includes(program),
    "the README has another program"
  )
  const directory = yield* tempDir
  yield* go(controllerModule, "build", "-o", join(directory, "controller"), ".")
  yield* go(kubernetesModule, "test", "-vet=off", ".")
  yield* checkReleasedGoTests("kubernetes")
  yield* checkSurface(kubernetesSurface)
  yield* Effect.forEach([kubernetesModule, controllerModule], (module) => go(module, "vet", "."))
  return directory
})

/** The managers watch no resources, so their API server has none. */
const writeKubeconfig = Effect.fnUntraced(function*(file: string) {
  const server = createServer((_, response) => response.writeHead(404).end())
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  const kubeconfig = {
    clusters: [{ name: "test", cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } }],
    contexts: [{ name: "test", context: { cluster: "test" } }],
    "current-context": "test"
  }
  writeFileSync(file, JSON.stringify(kubeconfig))
})

const startManager = Effect.fnUntraced(function*(cwd: string, env: Readonly<Record<string, string>>) {
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(join(cwd, "controller"), { cwd, env, stdio: ["ignore", "ignore", "pipe"] })),
    (started) => Effect.sync(() => void started.kill("SIGKILL"))
  )
  let errors = ""
  child.stderr.on("data", (bytes) => (errors += bytes))
  const closed = once(child, "close")
  const exit = Effect.promise(() => closed.then(([code]) => ({ code, errors }))).pipe(
    Effect.timeout(60_000),
    Effect.orDie
  )
  return { exit, terminate: Effect.sync(() => child.kill("SIGTERM")) }
})

export const elect = Effect.fnUntraced(function*(directory: string, cluster: Cluster) {
  yield* cluster.restart
  yield* cluster.refreshRoles
  const env = {
    HOLDFAST_HTTP: cluster.urls().join(),
    HOLDFAST_KEY: (yield* cluster.createKey("controllers")).key,
    KUBECONFIG: join(directory, "kubeconfig")
  }
  yield* writeKubeconfig(env.KUBECONFIG)
  writeFileSync(join(directory, "log"), "")
  const log = () => readFileSync(join(directory, "log"), "utf8").split("\n").slice(0, -1)
  const begins = Effect.fnUntraced(function*(pod: string) {
    yield* Effect.orDie(until(`${pod} leads`, Effect.sync(() => log().find((line) => line.startsWith(pod)) ?? null)))
    return (yield* cluster.inspect(election)).holders[0]!.token
  })

  const first = yield* startManager(directory, { ...env, POD_NAME: "first" })
  const firstToken = yield* begins("first")
  const second = yield* startManager(directory, { ...env, POD_NAME: "second" })
  yield* cluster.nodes()[0]!.kill("SIGKILL")
  yield* cluster.waitForRenewal(election)
  assert.deepEqual(log(), [`first begins ${firstToken}`])

  yield* first.terminate
  const shutdown = yield* first.exit
  assert.equal(shutdown.code, 0, shutdown.errors)
  const secondToken = yield* begins("second")
  assert.ok(secondToken > firstToken)

  yield* cluster.free(election, 0)
  const loss = yield* second.exit
  assert.equal(loss.code, 1, loss.errors)
  assert.match(loss.errors, /is no longer held: freed/)
  const terms = [["first", firstToken], ["second", secondToken]]
  assert.deepEqual(log(), terms.flatMap(([pod, token]) => [`${pod} begins ${token}`, `${pod} ends ${token}`]))
})
