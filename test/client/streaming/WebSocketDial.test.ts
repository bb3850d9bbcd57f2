/** The WebSocket handshake against scripted servers, and the settings that select a client's transport. */
import { WebSocketServer } from "@effect/platform-node/NodeWS"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Fiber, Layer, Logger, Option, Queue, Schema, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import { once } from "node:events"
import { createServer, type IncomingMessage, type Server } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { Unauthenticated } from "../../../src/api/Problems.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { CurrentCredentials } from "../../../src/client/transport/Credentials.ts"
import { parseNode } from "../../../src/client/transport/NodeUrl.ts"
import { hasCustomFetch } from "../../../src/client/transport/streaming/CustomFetch.ts"
import { dialWebSocket } from "../../../src/client/transport/streaming/WebSocketDial.ts"
import { listen } from "../../support/Listener.ts"

/** Starts a server that records its requests. It responds with the status, or never if the status is null. */
const startServer = Effect.fnUntraced(function*(status: number | null, server: Server = createServer()) {
  const requests = yield* Queue.unbounded<IncomingMessage>()
  server.on("request", (request, response) => {
    Queue.offerUnsafe(requests, request)
    if (status !== null) response.writeHead(status).end()
  })
  if (status === 101) {
    new WebSocketServer({ server }).on("connection", (ws, request) => {
      Queue.offerUnsafe(requests, request)
      ws.on("message", (data) => {
        ws.send(String(data))
        ws.close()
      })
    })
  }
  const { port } = yield* listen(server)
  return { requests, at: `127.0.0.1:${port}` }
})

const dial = (url: string) => dialWebSocket(Option.getOrThrow(parseNode(url, { "X-Team": "billing" })))

const withKey = (pin: string) =>
  Effect.provideService(CurrentCredentials, Effect.succeed([{ pin, key: "secret", own: null }]))

const dispatcherKey = Symbol.for("undici.globalDispatcher.2")

describe("A WebSocket to a node", () => {
  it.effect("the handshake has the URL's path and credentials and the headers, and no origin", () =>
    Effect.gen(function*() {
      const { at, requests } = yield* startServer(101)
      const socket = yield* dial(`http://ann:pass@${at}/locks/`)
      const { headers, url } = yield* Queue.take(requests)
      assert.deepStrictEqual(
        [url, headers.authorization, headers["x-team"], headers.origin],
        ["/locks/v1/stream", `Basic ${btoa("ann:pass")}`, "billing", undefined]
      )
      yield* socket.send("ä")
      assert.deepStrictEqual(yield* Stream.runCollect(socket.messages), ["ä"])
    }))

  it.effect("the key is sent only over TLS, and only to the pinned node", () =>
    Effect.gen(function*() {
      const { certificate: cert, pin, privateKey: key } = newKey([])
      const [plain, secure] = [yield* startServer(101), yield* startServer(101, createTlsServer({ cert, key }))]
      yield* dial(`http://${plain.at}`).pipe(withKey(pin))
      assert.isUndefined((yield* Queue.take(plain.requests)).headers.authorization)
      yield* Effect.flip(dial(`https://${secure.at}`))
      yield* Effect.flip(dial(`https://${secure.at}`).pipe(withKey(newKey([]).pin)))
      assert.strictEqual(yield* Queue.size(secure.requests), 0)
      yield* dial(`https://${secure.at}`).pipe(withKey(pin))
      assert.strictEqual((yield* Queue.take(secure.requests)).headers.authorization, "Bearer secret")
    }))

  const statuses = { refused: [200, 302, 400, 403, 404], unauthenticated: [401], failed: [429, 502] }

  it.effect.each(Object.entries(statuses))(
    "a handshake fails as %s for the statuses %j",
    ([kind, all]) =>
      Effect.gen(function*() {
        for (const status of all) {
          const { at } = yield* startServer(status)
          assert.strictEqual((yield* Effect.flip(dial(`http://${at}`))).kind, kind)
        }
      })
  )

  it.effect.each(
    [
      { title: "has `keyKnown`", body: `{"keyKnown":true}`, ending: "end", isKeyKnown: true },
      { title: "lacks `keyKnown`", body: "{}", ending: "end", isKeyKnown: false },
      { title: "is truncated", body: `{"keyKnown":true`, ending: "destroy", isKeyKnown: false },
      { title: "is too long", body: " ".repeat(20_000), ending: null, isKeyKnown: false }
    ] as const
  )("a 401 whose body $title yields isKeyKnown: $isKeyKnown", ({ body, ending, isKeyKnown }) =>
    Effect.gen(function*() {
      const { port } = yield* listen(createServer((_, response) => {
        response.writeHead(401, { "content-type": "application/problem+json" })
        response.write(body, () => ending && response[ending]())
      }))
      const error = yield* Effect.flip(dial(`http://127.0.0.1:${port}`))
      assert.deepStrictEqual([error.kind, error.isKeyKnown], ["unauthenticated", isKeyKnown])
    }))

  it.effect("an interrupted handshake closes its connection", () =>
    Effect.gen(function*() {
      const { at, requests } = yield* startServer(null)
      const dialing = yield* Effect.forkChild(Effect.scoped(dial(`http://${at}`)))
      const { socket } = yield* Queue.take(requests)
      const closed = once(socket, "close")
      assert.isFalse(socket.destroyed)
      yield* Fiber.interrupt(dialing)
      yield* Effect.promise(() => closed)
    }))

  it.effect("a custom `Fetch` service or dispatcher is not bypassed", () =>
    Effect.gen(function*() {
      const dialing = dial(`http://${(yield* startServer(101)).at}`)
      const custom = yield* Effect.flip(Effect.provideService(dialing, FetchHttpClient.Fetch, fetch))
      assert.strictEqual(custom.kind, "refused")
      // The first use of `fetch` installs the default dispatcher.
      yield* Effect.promise(() => fetch("data:,"))
      yield* dialing
      const key = dispatcherKey
      const agent = Reflect.get(globalThis, key)
      yield* Effect.addFinalizer(() => Effect.sync(() => Reflect.set(globalThis, key, agent)))
      const Agent = agent.constructor
      const dispatchers = [
        { dispatch: () => true },
        new class extends Agent {}(),
        new Agent({ connect: { ca: "" } }),
        new Agent({ tls: { ca: "" } }),
        new Agent({ factory: () => agent }),
        agent.compose((dispatch: Function) => (options: object, handler: object) => dispatch(options, handler))
      ]
      for (const dispatcher of dispatchers) {
        Reflect.set(globalThis, key, dispatcher)
        assert.strictEqual((yield* Effect.flip(dialing)).kind, "refused")
      }
    }))

  it.effect("the default dispatcher is recognized after a bundler has renamed its class", () =>
    Effect.gen(function*() {
      yield* Effect.promise(() => fetch("data:,"))
      const { constructor } = Reflect.get(globalThis, dispatcherKey)
      const { name } = constructor
      yield* Effect.addFinalizer(() => Effect.sync(() => Object.defineProperty(constructor, "name", { value: name })))
      Object.defineProperty(constructor, "name", { value: "e" })
      assert.isFalse(yield* hasCustomFetch)
    }))
})

describe("A `headers` function", () => {
  const limits = {
    messageBytes: 1_024,
    messageRequests: 1,
    waits: 1,
    waitMs: 1,
    idleMs: 30_000,
    graceMs: 1,
    losses: 1,
    sessions: null
  }
  const unauthenticated = Schema.encodeSync(Unauthenticated)(new Unauthenticated({ detail: "Revoked." }))

  it.live("a request that is rejected with the old key is sent again on a stream with the new key", () =>
    Effect.gen(function*() {
      let key = "old"
      const server = createServer()
      new WebSocketServer({ server }).on("connection", (ws, { headers }) => {
        ws.send(JSON.stringify([{ event: "node", nodeId: "a", leaderId: "a", ready: true, limits }]))
        ws.on("message", (data) => {
          const result = headers.authorization === `Bearer ${key}` ? { status: 200, valid: true } : unauthenticated
          ws.send(JSON.stringify([{ id: JSON.parse(String(data))[0].id, ...result }]))
        })
      })
      const nodes = [`http://127.0.0.1:${(yield* listen(server)).port}`]
      const layer = LockClient.layerHttp({ nodes, headers: () => ({ Authorization: `Bearer ${key}` }) })
      const client = Context.get(yield* Layer.build(layer), LockClient)
      assert.isTrue(yield* client.check("a", 1))
      key = "new"
      assert.isTrue(yield* client.check("a", 1))
    }))
})

describe("The `streaming` setting", () => {
  it.effect.each([
    { variable: "", streaming: undefined, path: "/v1/stream", warnings: 0 },
    { variable: "false", streaming: undefined, path: "/cluster/status", warnings: 0 },
    { variable: "0", streaming: true, path: "/v1/stream", warnings: 0 },
    { variable: "1", streaming: false, path: "/cluster/status", warnings: 0 },
    { variable: "no", streaming: undefined, path: "/v1/stream", warnings: 1 }
  ])(
    "the option takes precedence over HOLDFAST_STREAMING: %j",
    ({ path, streaming, variable, warnings }) =>
      Effect.gen(function*() {
        const { at, requests } = yield* startServer(null)
        const logs: Array<unknown> = []
        yield* Layer.build(Layer.provide(LockClient.layerHttp({ nodes: [`http://${at}`], streaming }), [
          ConfigProvider.layer(ConfigProvider.fromUnknown({ HOLDFAST_STREAMING: variable })),
          Logger.layer([Logger.make(({ message }) => logs.push(message))])
        ]))
        assert.deepStrictEqual([(yield* Queue.take(requests)).url, logs.length], [path, warnings])
      })
  )

  it.effect("an option that is not a boolean is rejected", () =>
    Effect.gen(function*() {
      const layer = LockClient.layerHttp({
        nodes: [`http://${(yield* startServer(null)).at}`],
        streaming: "false" as never
      })
      assert.strictEqual((yield* Effect.flip(Layer.build(layer))).field, "streaming")
    }))
})
