/** The streaming API of a real node: the handshake, the wire format and invalid input. */
import { assert, it, layer } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Scope } from "effect"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createConnection } from "node:net"
import { LockClient } from "../../../../src/client/LockClient.ts"
import * as RealNode from "../../../cli/support/RealNode.ts"
import { tempDir } from "../../../support/TempDir.ts"
import { encode, exchange, json, open, parse, post, send } from "../RawHttp.ts"
import { connect, type Item } from "./RawWebSocket.ts"

const address = Effect.map(RealNode.RealNode, ({ http }) => http)
const port = Effect.map(address, (http) => Number(http.split(":")[1]))
const connected = Effect.flatMap(address, (http) => connect(http))

const handshake = {
  connection: "upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": Buffer.alloc(16).toString("base64")
}

const page = readFileSync(new URL("../../../../docs/reference/streaming.md", import.meta.url), "utf8")

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("GET /v1/stream", (it) => {
  it.effect("the example of the reference page gets the documented responses", () =>
    Effect.gen(function*() {
      const [hello, ...exchanges] = [...page.matchAll(/^[<>] (.*)$/gm)].map(([, text]): Item => JSON.parse(text!)[0])
      const { call, first } = yield* connected
      const { clusterId } = first
      assert.match(String(clusterId), /^[0-9a-f]{32}$/)
      assert.deepStrictEqual(first, { ...hello, nodeId: "solo", clusterId, leaderId: "solo" })
      assert.lengthOf(exchanges, 6)
      let session: unknown
      for (let at = 0; at < exchanges.length; at += 2) {
        const response = yield* call({ ...exchanges[at], session })
        session ??= response["session"]
        const varying = { session, expiresInMs: 0 }
        assert.hasAllKeys(response, exchanges[at + 1]!)
        assert.deepStrictEqual({ ...response, ...varying }, { ...exchanges[at + 1], ...varying })
      }
    }))

  it.effect("a completed run key is skipped, and explain and history show its runs", () =>
    Effect.gen(function*() {
      const { call } = yield* connected
      const { session } = yield* call({ id: 1, op: "open", ttlMs: 60_000, label: "ann" })
      const run = (seq: number) => call({ id: seq, op: "acquire", session, name: "job", runKey: "k", seq })
      const end = (seq: number, token: unknown, complete: boolean) =>
        call({ id: seq, op: "release", session, name: "job", token, seq, complete })
      assert.notProperty(yield* end(2, (yield* run(1))["token"], false), "completed")
      const { token } = yield* run(3)
      assert.deepInclude(yield* end(4, token, true), { released: true, completed: true })
      const { completedAtMs, ...skipped } = yield* run(5)
      assert.deepInclude(skipped, { type: "/problems/already-done", status: 409, runKey: "k", token, label: "ann" })
      const explained = json(yield* send(yield* port, { target: "/v1/locks/job/explain" }))
      assert.deepStrictEqual(explained["completions"], [{ runKey: "k", token, label: "ann", completedAtMs }])
      const history = json(yield* send(yield* port, { target: "/v1/locks/job/history" }))["history"] as Array<Item>
      assert.deepStrictEqual(history.map(({ completed }) => completed), [true, false])
    }))

  it.effect.each(
    [
      [{ op: "lock" }, "op"],
      [{ op: "constructor" }, "op"],
      [{ op: "open" }, "ttlMs"],
      [{ op: "open", ttlMs: 1 }, "ttlMs"],
      [{ op: "get", name: "" }, "name"],
      [{ op: "renew", session: "s".repeat(257) }, "session"],
      [{ op: "acquire", session: "s", name: "a", seq: 1, holding: [{ name: "b".repeat(513), token: 1 }] }, "holding"],
      [{ op: "acquire", session: "s", name: "a" }, "seq"],
      [{ op: "acquire", session: "s", name: "a", seq: 1, pollMs: 1_000 }, "pollMs"],
      [{ op: "acquire", session: "s", name: "a", seq: 1, implicitSession: {} }, "implicitSession"],
      [{ op: "acquire", session: "s", name: "a", seq: 1, take: 2 }, "take"],
      [{ op: "acquire", session: "s", name: "a", seq: 1, runKey: null }, "runKey"],
      [{ op: "acquire", session: "s", name: "a", seq: 1, runKey: "k", permits: 2 }, "runKey"],
      [{ op: "free", name: "a", token: null }, "token"]
    ] as const
  )(
    "an invalid request gets a 400 that names the field, and the connection stays open: %j",
    ([request, field]) =>
      Effect.gen(function*() {
        const { call } = yield* connected
        assert.include(yield* call(request), { id: 1, status: 400, type: "/problems/invalid-request", field })
        assert.deepStrictEqual(yield* call({ op: "ping" }), { id: 1, status: 204 })
      })
  )

  it.effect("null and zero in optional fields mean unset, as over HTTP", () =>
    Effect.gen(function*() {
      const { call } = yield* connected
      const { session } = yield* call({ op: "open", ttlMs: 60_000, label: null })
      const unset = { mode: "", permits: 0, maxHoldMs: 0, holding: null }
      assert.include(yield* call({ op: "acquire", session, name: "unset", seq: 1, ...unset }), { status: 200 })
    }))

  const get = { id: 1, op: "get", name: "a" }
  it.effect.each([
    { message: "[{", detail: "is not JSON" },
    { message: "{}", detail: "is not an array" },
    { message: "[null]", detail: "without a valid `id`" },
    { message: `[{"id":-1,"op":"ping"}]`, detail: "without a valid `id`" },
    { message: Buffer.from("[]"), detail: "is binary" },
    { message: JSON.stringify([get, get]), detail: "has no response yet" },
    { message: JSON.stringify(Array.from({ length: 1_025 }, () => get)), detail: "has 1025 requests" }
  ])(
    "a malformed message closes only its connection, with the reason $detail",
    ({ detail, message }) =>
      Effect.gen(function*() {
        const [{ next, socket }, other] = [yield* connected, yield* connected]
        socket.send(message)
        const closing = yield* Effect.repeat(next, { until: (item) => !("id" in item) })
        assert.include(closing, { event: "closing", status: 400 })
        assert.include(closing["detail"], detail)
        assert.deepStrictEqual(yield* next, { closed: 1008 })
        assert.include(yield* other.call(get), { status: 200, queueLength: 0 })
      })
  )

  it.effect("a message of 1 MiB is accepted, and a larger message closes the connection with 1009", () =>
    Effect.gen(function*() {
      const { next, socket } = yield* connected
      socket.send(`[{"id":1,"op":"ping"}]`.padEnd(1024 * 1024))
      assert.include(yield* next, { status: 204 })
      socket.send("[]".padEnd(1024 * 1024 + 1))
      assert.deepStrictEqual(yield* next, { closed: 1009 })
    }))

  it.effect("an empty message closes the connection, and a request with thousands of fields is rejected", () =>
    Effect.gen(function*() {
      const { call, next, socket } = yield* connected
      const fields = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`f${at}`, null]))
      assert.include(yield* call({ op: "ping", ...fields }), { status: 400, field: "request" })
      socket.send("")
      assert.deepStrictEqual(yield* next, { closed: 1008 })
    }))

  it.effect("1,024 reads in one message all get a response", () =>
    Effect.gen(function*() {
      const { next, socket } = yield* connected
      socket.send(JSON.stringify(Array.from({ length: 1_024 }, (_, id) => ({ ...get, id }))))
      const responses = yield* Effect.replicateEffect(next, 1_024)
      assert.lengthOf(new Set(responses.filter(({ status }) => status === 200).map(({ id }) => id)), 1_024)
    }))

  it.effect("40 handshakes that arrive in one iteration of the event loop are all upgraded", () =>
    Effect.gen(function*() {
      const sockets = yield* Effect.replicateEffect(open(yield* port), 40)
      const sendToAll = (request: Uint8Array) =>
        Effect.promise(() => {
          for (const socket of sockets) socket.write(request)
          return Promise.all(sockets.map((socket) => once(socket, "data")))
        })
      // A response proves that the node has accepted the connection.
      yield* sendToAll(encode({ target: "/healthz" }))
      const responses = yield* sendToAll(encode({ target: "/v1/stream", headers: handshake }))
      for (const response of responses) assert.match(String(response), /^HTTP\/1.1 101 /)
    }))

  it.effect("a handshake behind a pending request is not upgraded", () =>
    Effect.gen(function*() {
      const upgrade = { target: "/v1/stream", headers: { ...handshake, connection: "upgrade, close" } }
      const acquire = post("/v1/locks/acquire", { name: "pipelined", ttlMs: 60_000, waitMs: 500 })
      assert.strictEqual((yield* send(yield* port, acquire)).status, 200)
      const responses = yield* exchange(yield* port, Buffer.concat([acquire, upgrade].map(encode)))
      assert.deepStrictEqual(responses.match(/(?<=HTTP\/1.1 )\d+/g), ["409", "400"])
    }))

  it.effect("the node closes the socket of a rejected handshake, although the client keeps it open", () =>
    Effect.gen(function*() {
      const socket = createConnection({ host: "127.0.0.1", port: yield* port, allowHalfOpen: true }).on(
        "error",
        () => {}
      )
      socket.resume().write(encode({ target: "/v1/stream", headers: { ...handshake, origin: "https://example.com" } }))
      yield* Effect.promise(() => once(socket, "end"))
      const write = Effect.delay(Effect.sync(() => socket.write("x")), 20)
      yield* Effect.repeat(write, { until: () => socket.destroyed, times: 250 })
      assert.isTrue(socket.destroyed)
    }))

  it.effect("a page from another origin is rejected, and the node's own page is accepted", () =>
    Effect.gen(function*() {
      const http = yield* address
      assert.include((yield* connect(http, { origin: "https://example.com" })).first, {
        type: "/problems/forbidden-origin"
      })
      assert.include((yield* connect(http, { origin: `http://${http}` })).first, { event: "node" })
    }))

  it.effect.each([{}, { upgrade: "h2c", connection: "upgrade, close" }])(
    "a request without a WebSocket upgrade gets a 400 that mentions proxies: %j",
    (headers) =>
      Effect.gen(function*() {
        const request = encode({ target: "/v1/stream", headers: { connection: "close", ...headers } })
        assert.include(json(parse(yield* exchange(yield* port, request)))["detail"], "A proxy must forward")
      })
  )
})

it.live("a node that shuts down answers its waiters, and closes with 1001", () =>
  Effect.gen(function*() {
    const dataDir = yield* tempDir
    const scope = yield* Scope.fork(yield* Effect.scope)
    const { call, next, socket } = yield* connect((yield* Scope.provide(RealNode.start(dataDir), scope)).http)
    const { session } = yield* call({ op: "open", ttlMs: 60_000 })
    yield* call({ op: "acquire", session, name: "a", seq: 1 })
    socket.send(JSON.stringify([{ id: 2, op: "acquire", session, name: "a", owner: "other", seq: 2, waitMs: 60_000 }]))
    yield* call({ op: "ping" })
    yield* Scope.close(scope, Exit.void)
    assert.include(yield* next, { id: 2, status: 504 })
    assert.include(yield* next, { event: "closing" })
    assert.deepStrictEqual(yield* next, { closed: 1001 })
  }))

it.live("with `streamingApi` disabled, the handshake gets 404, and a client locks over plain HTTP", () =>
  Effect.gen(function*() {
    const { http } = yield* RealNode.start(yield* tempDir, { streamingApi: "disabled" })
    assert.include((yield* connect(http)).first, { status: 404 })
    const library = Layer.provide(LockClient.layerHttp({ nodes: [`http://${http}`] }), Logger.layer([]))
    const client = Context.get(yield* Layer.build(library), LockClient)
    assert.strictEqual(yield* (yield* client.acquire("a")).token, 1)
  }))
