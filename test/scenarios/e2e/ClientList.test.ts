/**
 * The list of clients and the reported losses of a real cluster, through the API, the command line and a browser.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import { framed, streamPreamble } from "../../../src/api/rpc/Wire.ts"
import { mutexClient } from "../../ports/etcd/support/Mutex.ts"
import { connect } from "../../ports/http/streaming/RawWebSocket.ts"
import * as RawRpc from "../../ports/rpc/RawRpc.ts"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import { longTimeouts } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const markup = "<b>x</b>\u001b[2J"

const identity = (label: string) => String(new URLSearchParams({ id: label, library: "lib", version: "1", label }))

const lossOf = (token: number) => ({ name: "invoices", token, cause: "paused", detail: markup, agoMs: 0 })

/** Opens a stream, and returns a function that sends a request. */
const openStream = Effect.fnUntraced(function*({ httpPort }: TestNode, label: string) {
  const headers = { "holdfast-client": identity(label) }
  const { first, next, socket } = yield* connect(`127.0.0.1:${httpPort}`, { headers })
  assert.nestedPropertyVal(first, "limits.losses", 100)
  return (request: object) =>
    Effect.andThen(
      Effect.sync(() => socket.send(JSON.stringify([{ id: 1, ...request }]))),
      Effect.repeat(next, { until: ({ id }) => id === 1 })
    )
})

const reportOverHttp = ({ httpPort }: TestNode, label: string) =>
  Effect.promise(() =>
    fetch(`http://127.0.0.1:${httpPort}/v1/losses`, {
      method: "POST",
      headers: { "content-type": "application/json", "holdfast-client": identity(label) },
      body: JSON.stringify({ losses: [lossOf(3)] })
    })
  )

const listOf = (node: TestNode, total: number) =>
  until(
    `${total} clients are listed`,
    Effect.map(node.request("GET", "/cluster/clients"), ({ body }) => body["total"] === total ? body : null)
  )

const holdfast = (node: TestNode, ...args: ReadonlyArray<string>) =>
  Effect.map(runToEnd([...args, `--nodes=127.0.0.1:${node.rpcPort}`]), ({ stdout }) => stdout)

const checkDashboard = Effect.fnUntraced(function*({ httpPort }: TestNode) {
  const { errors, page } = yield* Browser.open(`http://127.0.0.1:${httpPort}/#/clients`)
  yield* Browser.waitForText(page, "p.warn", /node3 did not respond/)
  yield* Browser.waitForText(page, "#client-summary", /lib 1\s*plain HTTP\s*102/)
  yield* Browser.waitForText(page, "#clients tbody tr:first-child", /<b>x<\/b>/)
  yield* Effect.promise(() => page.getByRole("link", { name: "Next page" }).click())
  yield* Browser.waitForText(page, "h2", /^By label 2 of 102/)
  assert.deepStrictEqual(yield* axeViolations(page), [])
  yield* Effect.promise(() => page.getByRole("searchbox").fill("WEB-17"))
  yield* Browser.waitForText(page, "#clients tbody tr:only-child", /web-17/)
  yield* Effect.promise(() => page.goto(`http://127.0.0.1:${httpPort}/#/locks/invoices`))
  yield* Browser.waitForText(page, "#losses", /streamer\s*paused: <b>x<\/b>/)
  assert.deepStrictEqual(errors, [])
})

describe.skipIf(!has(Browser.program))("A real cluster", () => {
  it.live("any node shows the clients and losses of all nodes and transports", () =>
    Effect.gen(function*() {
      const { etcdAddresses, nodes, redisPorts } = yield* Cluster.start({ flags: longTimeouts })
      const [first, second, third] = [nodes[0], nodes[1]!, nodes[2]!]
      yield* Effect.scoped(Effect.gen(function*() {
        yield* openStream(third, "streamer")
        const send = yield* openStream(second, "streamer")
        const { session } = yield* send({ op: "open", ttlMs: 60_000 })
        assert.deepStrictEqual(yield* send({ op: "report", losses: [lossOf(1)] }), { id: 1, status: 204 })
        const oversized = { ...lossOf(9), detail: "x".repeat(1_001) }
        assert.containSubset(yield* send({ op: "report", losses: [oversized] }), { status: 400, field: "losses" })

        yield* send({ op: "acquire", session, name: "deploy", seq: 1 })
        yield* send({ op: "free", name: "deploy", scope: "session", withinMs: 0, label: "ops", reason: "stuck" })
        assert.containSubset(yield* send({ op: "renew", session }), { forceRelease: { by: "ops", reason: "stuck" } })

        const rpc = yield* RawRpc.open(second.rpcPort)
        const ping = { _tag: "Ping", id: 1, client: identity("native"), losses: [lossOf(2)] } as const
        rpc.socket.write(Buffer.concat([streamPreamble(2), framed(BatchCodec.batch.encode([{ operations: [ping] }]))]))
        const redis = yield* RawRpc.open(redisPorts[0]!)
        redis.socket.write("*3\r\n$6\r\nCLIENT\r\n$7\r\nSETNAME\r\n$5\r\ncache\r\n")
        yield* mutexClient(etcdAddresses[2]!, { "user-agent": "grpc-go/1.60" })
        assert.strictEqual((yield* reportOverHttp(second, markup)).status, 204)
        assert.containSubset((yield* listOf(first, 5))["clients"], [
          { label: markup, transport: "http", library: "lib", version: "1", address: "127.0.0.1" },
          { label: "cache", transport: "redis", nodeId: "node1" },
          { label: "native", transport: "rpc" },
          { label: "streamer", transport: "stream", nodeId: "node2", spareNodeIds: ["node3"] },
          { library: "grpc-go", transport: "etcd", nodeId: "node3" }
        ])
      }))
      yield* listOf(first, 1)
      const explained = yield* holdfast(second, "explain", "invoices")
      assert.include(explained, String.raw`native lost token 2 (paused): <b>x</b>\u001b[2J`)

      yield* third.kill("SIGTERM")
      for (let at = 0; at <= 100; at++) yield* reportOverHttp(second, `web-${at}`)
      const metrics = yield* second.request("GET", "/metrics")
      assert.include(String(metrics.body["text"]), `lock_losses_total{cause="paused"} 3\n`)
      yield* listOf(first, 102)
      const listed = yield* holdfast(first, "clients", "--transport=http", "--limit=1")
      assert.match(listed, /^102 clients\nnode3 did not respond.*lib +1 +http +102\n.*\\u001b\[2J +lib 1 .*and more/s)
      yield* checkDashboard(first)
    }))

  it.live("a backlog that clients report is shown by status, clients, the metric and the dashboard", () =>
    Effect.gen(function*() {
      const { nodes: [node] } = yield* Cluster.start({ releases: ["current"], flags: longTimeouts })
      const send = yield* openStream(node, "importer")
      const rpc = yield* RawRpc.open(node.rpcPort)
      rpc.socket.write(streamPreamble(2))
      assert.notInclude(yield* holdfast(node, "status"), "overloaded")
      const ping = { _tag: "Ping", id: 1, client: identity("native"), heldBack: 40 } as const
      const report = Effect.andThen(
        Effect.sync(() => rpc.socket.write(framed(BatchCodec.batch.encode([{ operations: [ping] }])))),
        send({ op: "ping", heldBack: 900, failed: 1 })
      )
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(report, Effect.sleep(500))))

      const isAlerting = Effect.map(
        node.request("GET", "/metrics"),
        ({ body }) => String(body["text"]).includes(`diagnosis{cause="overload"} 1`)
      )
      yield* until("the metric shows the overload", Effect.map(isAlerting, (isSet) => isSet || null))
      assert.match(
        yield* holdfast(node, "status"),
        /node1: overloaded, .* held-back acquires, and acquires that failed/
      )
      assert.match(yield* holdfast(node, "clients"), /HELD BACK +FAILED\nimporter .* 900 +\d+\nnative .* 40 +0/i)
      assert.strictEqual((yield* node.request("GET", "/readyz")).status, 200)

      const { errors, page } = yield* Browser.open(`http://127.0.0.1:${node.httpPort}/`)
      yield* Browser.waitForText(page, "body", /node1: overloaded, /)
      yield* Effect.promise(() => page.getByRole("button", { name: "What to do" }).click())
      yield* Effect.promise(() => page.getByRole("link", { name: "Find the clients that send the load" }).click())
      yield* Browser.waitForText(page, "#client-backlog tbody tr:first-child", /importer.*900/s)
      assert.deepStrictEqual(errors, [])
    }))
})
