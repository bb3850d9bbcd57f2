/** A real node whose streams have reached the `connectionsMax` setting. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { streamPreamble } from "../../src/api/rpc/Wire.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { holdfast } from "../cli/support/running.ts"
import { request } from "../support/Http.ts"
import { tempDir } from "../support/TempDir.ts"
import { untilResult, untilTrue } from "../support/Until.ts"
import { connect } from "./http/streaming/RawWebSocket.ts"
import { open } from "./rpc/RawRpc.ts"

const startNode = Effect.flatMap(tempDir, (dataDir) => RealNode.start(dataDir, { connectionsMax: "10" }))

it.live("a full HTTP port rejects streams with 429, serves probes and metrics, and reuses a free place", () =>
  Effect.gen(function*() {
    const { http } = yield* startNode
    const streams = yield* Effect.replicateEffect(connect(http), 10)
    assert.include((yield* connect(http)).first, { status: 429, type: "/problems/overloaded" })
    assert.strictEqual((yield* request("GET", `http://${http}/healthz`)).status, 200)
    const metrics = String((yield* request("GET", `http://${http}/metrics`)).body["text"])
    assert.match(metrics, /^holdfast_connections\{protocol="http"\} 1[123]$/m)
    assert.include(metrics, `holdfast_connections_rejected_total{protocol="http"} 1\n`)
    for (const protocol of ["http", "rpc", "redis", "etcd"]) {
      assert.include(metrics, `holdfast_connections_max{protocol="${protocol}"} 10\n`)
    }
    for (const { call } of streams) assert.include(yield* call({ op: "ping" }), { status: 204 })
    streams[0]!.socket.terminate()
    yield* untilResult(connect(http), ({ first }) => first["event"] === "node")
  }))

it.live("a full RPC port closes further streams, and serves a status that reports the saturation", () =>
  Effect.gen(function*() {
    const { rpc } = yield* startNode
    const status = Effect.map(holdfast("status", `--nodes=${rpc}`), ({ stdout }) => stdout)
    assert.notInclude(yield* status, "limit")
    const streams = yield* Effect.replicateEffect(open(Number(rpc.split(":")[1])), 11)
    for (const { socket } of streams) socket.write(streamPreamble(2))
    yield* untilTrue(() => streams.some(({ isEnded }) => isEnded()))
    assert.lengthOf(streams.filter(({ isEnded }) => isEnded()), 1)
    assert.include(yield* status, "\n\nsolo: RPC connections use 100% of their limit")
  }))
