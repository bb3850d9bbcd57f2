/**
 * Starts nodes with the installed package's CLI, and checks them over HTTP.
 */
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { type DevJson, makePlace, readDevJson, startDev } from "../../test/support/DevCluster.ts"
import { freePorts } from "../../test/support/FreePorts.ts"
import type { Nodes } from "./programs.ts"

type Work = (addresses: Nodes, nodes: DevJson["nodes"]) => Promise<void>

/** Runs three nodes in a project that has the package, with the Node on the PATH, until `work` completes. */
export const withCluster = (project: string, work: Work): Promise<void> =>
  Effect.gen(function*() {
    const place = yield* makePlace(3)
    const [redis, , , etcd] = yield* freePorts(6)
    const args = [...place.args, `--redis-port=${redis}`, `--etcd-port=${etcd}`]
    const dev = yield* startDev({ ...place, args }, {
      cwd: project,
      program: ["node", join(project, "node_modules/holdfast/bin/holdfast.js")]
    })
    const { nodes } = yield* readDevJson(place)
    const all = (what: keyof Nodes) => nodes.map((node) => node[what]!)
    const found: Nodes = { rpc: all("rpc"), http: all("http"), redis: all("redis"), etcd: all("etcd") }
    const worked = Effect.promise(() => Promise.all(found.http.map(checkNode)).then(() => work(found, nodes)))
    yield* Effect.onError(
      worked,
      () => Effect.sync(() => console.error(`Output of the nodes:\n${dev.stdout()}${dev.stderr()}`))
    )
  }).pipe(Effect.scoped, Effect.runPromise)

/**
 * Starts one node with the given Node binary, configured only by environment variables. `holdfast start` re-executes
 * itself to set the heap limit, and Node 22.19 drops the environment in that call unless it is passed explicitly.
 */
export const startFromEnvironment = (project: string, runtime: string): Promise<void> =>
  Effect.gen(function*() {
    const [http, raft, rpc] = yield* freePorts(3)
    // Nothing is inherited, because a heap limit in NODE_OPTIONS would skip the re-execution.
    const env = {
      HOLDFAST_NODE_ID: "from-environment",
      HOLDFAST_PEERS: `from-environment@127.0.0.1:${raft}`,
      HOLDFAST_HTTP_PORT: `${http}`,
      HOLDFAST_RAFT_PORT: `${raft}`,
      HOLDFAST_RPC_PORT: `${rpc}`,
      HOLDFAST_DATA_DIR: join(project, "data")
    }
    const args = ["node_modules/holdfast/bin/holdfast.js", "start"]
    const child = spawn(join(project, runtime), args, { cwd: project, env, stdio: ["ignore", "ignore", "pipe"] })
    const stderr = text(child.stderr)
    yield* Effect.addFinalizer(() => Effect.promise(() => (child.kill("SIGKILL"), stderr)))
    const exited = Effect.promise(async () => {
      throw new Error(`a node configured by its environment exited on ${runtime}:\n${await stderr}`)
    })
    yield* Effect.raceFirst(Effect.promise(() => checkNode(`127.0.0.1:${http}`)), exited)
  }).pipe(Effect.scoped, Effect.runPromise)

const startMillisMax = 60_000

/** Checks readiness, metrics, the dashboard, the API page, and an acquire. */
const checkNode = async (address: string): Promise<void> => {
  const url = `http://${address}`
  await ready(`${url}/readyz`)
  await Promise.all(["/metrics", "/", "/docs"].map((path) => fetchOk(`${url}${path}`)))
  const body = JSON.stringify({ ttlMs: 5000, label: "check:package" })
  const headers = { "content-type": "application/json" }
  await fetchOk(`${url}/v1/locks/${encodeURIComponent(address)}/acquire`, { method: "POST", headers, body })
}

/** Polls until the node is listening and has a leader. */
const ready = async (url: string, until = performance.now() + startMillisMax): Promise<void> => {
  try {
    await fetchOk(url)
  } catch (error) {
    if (performance.now() > until) throw error
    await setTimeout(100)
    await ready(url, until)
  }
}

const responseMillisMax = 10_000

const fetchOk = async (url: string, request: RequestInit = {}): Promise<void> => {
  const response = await fetch(url, { ...request, signal: AbortSignal.timeout(responseMillisMax) }).catch((error) => {
    throw new Error(`${url} does not respond: ${error}`)
  })
  const body = await response.text()
  if (!response.ok) throw new Error(`${url} returns ${response.status}: ${body}`)
}
