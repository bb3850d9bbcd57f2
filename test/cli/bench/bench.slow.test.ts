/**
 * `holdfast bench` against a real node, over RPC and HTTP: its JSON output, and that it leaves no locks behind.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { tempDir } from "../../support/TempDir.ts"
import * as KeyedNode from "../support/KeyedNode.ts"
import * as RealNode from "../support/RealNode.ts"
import { holdfast, holdfastWith } from "../support/running.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast bench", (it) => {
  const call = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfast(...args, `--nodes=${rpc}`))

  it.effect("bench prints its results as JSON over RPC and HTTP, and releases all locks", () =>
    Effect.gen(function*() {
      for (const isOn of [false, true]) {
        const mode = isOn ? ["--http", "--hot"] : []
        const { code, stderr, stdout } = yield* call("bench", "--seconds=1", "--workers=4", "--json", ...mode)
        assert.deepStrictEqual([code, stderr], [0, ""])
        const { cyclesPerSecond, p50Ms, p99Ms, p999Ms, ...rest } = JSON.parse(stdout)
        assert.deepStrictEqual(rest, { workers: 4, connections: 1, seconds: 1, errors: 0, hot: isOn, http: isOn })
        assert.isAbove(cyclesPerSecond, 0)
        assert.isTrue(0 < p50Ms && p50Ms <= p99Ms && p99Ms <= p999Ms, stdout)
      }
      assert.deepStrictEqual(JSON.parse((yield* call("locks", "bench/", "--json")).stdout), { locks: [], more: false })
    }))

  it.effect("bench --connections spreads the workers over that many separate clients", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* RealNode.start(yield* tempDir)
      const run = yield* holdfast("bench", "--seconds=1", "--workers=6", "--connections=3", "--json", `--nodes=${rpc}`)
      assert.deepStrictEqual([run.code, run.stderr, JSON.parse(run.stdout).connections], [0, "", 3])
      const metrics = yield* Effect.promise(() => fetch(`http://${http}/metrics`).then((response) => response.text()))
      // Each client opens its own session.
      assert.match(metrics, /^holdfast_sessions_opened_total(\{.*\})? 3$/m)
    }))

  it.effect("bench --http sends its acquires as plain HTTP requests, and none over a WebSocket", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* RealNode.start(yield* tempDir)
      const { code } = yield* holdfast("bench", "--http", "--seconds=1", "--workers=1", `--nodes=${rpc}`)
      assert.strictEqual(code, 0)
      const metrics = yield* Effect.promise(() => fetch(`http://${http}/metrics`).then((response) => response.text()))
      assert.match(metrics, /^holdfast_http_requests_total\{.*acquire.*status="200".*\} [1-9]/m)
      assert.match(metrics, /^holdfast_stream_requests_total 0$/m)
    }))

  it.effect("bench --http works against a cluster that requires authentication", () =>
    Effect.gen(function*() {
      const { rpc } = yield* KeyedNode.start
      const { code, stderr } = yield* holdfast("bench", "--http", "--seconds=1", "--workers=1", `--nodes=${rpc}`)
      assert.deepStrictEqual([code, stderr], [0, ""])
    }))

  it.effect("bench suggests a permission for all its locks if the access key may not acquire them", () =>
    Effect.gen(function*() {
      const nodes = `--nodes=${(yield* KeyedNode.start).rpc}`
      const { key } = JSON.parse((yield* holdfast("key", "new", "jobs", "--allow=acquire:a", "--json", nodes)).stdout)
      const env = { HOLDFAST_KEY: key, HOLDFAST_CLUSTER_KEY_FILE: "" }
      const { code, stderr } = yield* holdfastWith(env, "bench", "--seconds=1", "--workers=1", nodes)
      assert.match(stderr, /holdfast key set-permissions jobs acquire:a 'acquire:bench\/\*'$/)
      assert.strictEqual(code, 77)
    }))

  it.effect("bench prints the error instead of results if no lock was granted", () =>
    Effect.gen(function*() {
      const { rpc } = yield* RealNode.start(yield* tempDir, { nameBytesMax: "4" })
      const { code, stderr, stdout } = yield* holdfast("bench", "--seconds=1", "--json", `--nodes=${rpc}`)
      assert.deepStrictEqual([code, stdout], [64, ""])
      assert.include(stderr, "`name` must be")
    }))

  it.effect("bench rejects invalid --workers, --connections and --seconds", () =>
    Effect.gen(function*() {
      for (
        const invalid of [
          "--workers=0",
          "--workers=x",
          "--connections=0",
          "--connections=33",
          "--seconds=0",
          "--seconds=1.5"
        ]
      ) {
        assert.strictEqual((yield* call("bench", invalid)).code, 64, invalid)
      }
    }))
})
