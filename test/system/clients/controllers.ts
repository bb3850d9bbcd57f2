/**
 * Runs two controller-runtime managers, with the program from the README of the Kubernetes adapter. The first leads
 * while the leader node is killed, the second takes over after a shutdown, and a force-release then stops the second.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { kubernetesModule } from "../../../scripts/packages/tools.ts"
import type { Cluster } from "../../scenarios/conformance/Cluster.ts"
import { listen } from "../../scenarios/conformance/Proxy.ts"
import { runIn, start } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"

export const controllerModule = join(import.meta.dirname, "controller")

const election = "elections/invoices"

/** Builds the program in a temporary directory, and returns that directory. */
const build = Effect.gen(function*() {
  const program = readFileSync(join(controllerModule, "main.go"), "utf8")
  assert.ok(
    readFileSync(join(kubernetesModule, "README.md"), "utf8").includes(program),
    "the README has another program"
  )
  const directory = yield* tempDir
  yield* runIn(controllerModule)("go", "build", "-buildvcs=false", "-o", join(directory, "controller"), ".")
  return directory
})

/** The managers watch no resources, so their API server has none. */
const writeKubeconfig = Effect.fnUntraced(function*(file: string) {
  const { port } = yield* listen(createServer((_, response) => response.writeHead(404).end()))
  const kubeconfig = {
    clusters: [{ name: "test", cluster: { server: `http://127.0.0.1:${port}` } }],
    contexts: [{ name: "test", context: { cluster: "test" } }],
    "current-context": "test"
  }
  writeFileSync(file, JSON.stringify(kubeconfig))
})

const startManager = Effect.fnUntraced(function*(cwd: string, env: Readonly<Record<string, string>>) {
  const { ended, kill, stderr } = yield* start([join(cwd, "controller")], { cwd, env, timeoutMillis: 300_000 })
  return { exit: Effect.map(ended, ({ code }) => ({ code, errors: stderr() })), terminate: kill("SIGTERM") }
})

export const assertManagersTakeTurns = Effect.fnUntraced(function*(cluster: Cluster) {
  const directory = yield* build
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
  assert.match(loss.errors, /lost .+: force-released/)
  const terms = [["first", firstToken], ["second", secondToken]]
  assert.deepEqual(log(), terms.flatMap(([pod, token]) => [`${pod} begins ${token}`, `${pod} ends ${token}`]))
})
