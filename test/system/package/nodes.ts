/**
 * Checks nodes that the installed package's CLI has started.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { freePorts } from "../../support/FreePorts.ts"
import { request } from "../../support/Http.ts"
import { serve } from "../../support/Process.ts"

/** Checks the metrics, the dashboard, the API page, and an acquire. */
export const assertServes = Effect.fnUntraced(function*(address: string) {
  const url = `http://${address}`
  for (const path of ["/metrics", "/", "/docs"]) {
    assert.strictEqual((yield* request("GET", url + path)).status, 200, path)
  }
  const { body, status } = yield* request("POST", `${url}/v1/locks/${encodeURIComponent(address)}/acquire`, {
    ttlMs: 5000
  })
  assert.strictEqual(status, 200, JSON.stringify(body))
}, (effect) => Effect.timeout(effect, "1 minute"))

/**
 * Starts one node with the given Node binary, configured only by environment variables. `holdfast start` re-executes
 * itself to set the heap limit, and must keep them.
 */
export const assertStartsFromEnvironment = Effect.fnUntraced(function*(project: string, runtime: string) {
  const [http, raft, rpc] = yield* freePorts(3)
  // Nothing is inherited, because a heap limit in NODE_OPTIONS would skip the re-execution.
  const env = {
    HOLDFAST_NODE_ID: "from-environment",
    HOLDFAST_PEERS: `from-environment@127.0.0.1:${raft}`,
    HOLDFAST_BOOTSTRAP: "auto",
    HOLDFAST_HTTP_PORT: `${http}`,
    HOLDFAST_RAFT_PORT: `${raft}`,
    HOLDFAST_RPC_PORT: `${rpc}`,
    HOLDFAST_DATA_DIR: join(project, "data")
  }
  const args = ["node_modules/holdfast/bin/holdfast.js", "start"]
  const isReady = Effect.map(request("GET", `http://127.0.0.1:${http}/readyz`), ({ status }) => status === 200)
  yield* serve(join(project, runtime), args, isReady, { cwd: project, env, stopSignal: "SIGKILL" })
  yield* assertServes(`127.0.0.1:${http}`)
})
