/** Tests which requests are upgraded, and the limits for a client that does not read, without real sockets. */
import { WebSocket } from "@effect/platform-node/NodeWS"
import { afterEach, assert, expect, it, vi } from "@effect/vitest"
import { Effect, Fiber, Layer, Stream } from "effect"
import { constVoid } from "effect/Function"
import { HttpRouter, HttpServerRequest } from "effect/http"
import { fromWebSocket } from "effect/socket/Socket"
import { TestClock } from "effect/testing"
import { IncomingMessage } from "node:http"
import { Socket } from "node:net"
import { disconnectsPerBatch } from "../../../../src/ports/http/streaming/Disconnects.ts"
import { type Connection, StreamingApi } from "../../../../src/ports/http/streaming/StreamingApi.ts"
import * as WebSocketRoute from "../../../../src/ports/http/streaming/WebSocketRoute.ts"
import { Logins } from "../../../../src/server/access/BrowserLogins.ts"
import * as FakeGuard from "../../../server/access/FakeGuard.ts"
import { serverDefaults } from "../../../support/ServerDefaults.ts"
import { stub } from "../../../support/Stub.ts"

afterEach(() => void vi.restoreAllMocks())

it.each([
  [{}, true],
  [{ url: "/v1/stream?a=1" }, true],
  [{ socket: { _httpMessage: null } }, true],
  [{ socket: { _httpMessage: {} } }, false],
  [{ method: "POST" }, false],
  [{ url: "/v1/locks" }, false],
  [{ url: undefined }, false],
  [{ headers: { upgrade: "h2c" } }, false],
  [{ headers: {} }, false]
])("A handshake with %j is upgraded: %s", (fields, isUpgraded) => {
  const handshake = { method: "GET", url: "/v1/stream", headers: { upgrade: "WebSocket" } }
  const request = Object.assign(new IncomingMessage(new Socket()), handshake, fields)
  assert.strictEqual(WebSocketRoute.isHandshake(request), isUpgraded)
})

it.effect("A write to a client that does not read ends at once", () =>
  Effect.gen(function*() {
    const send = vi.spyOn(WebSocket.prototype, "send").mockReturnValue()
    const state = { readyState: { value: WebSocket.OPEN }, bufferedAmount: { value: 2 ** 20 } }
    const ws = Object.create(WebSocketRoute.webSocketOptions.WebSocket!.prototype, state)
    Object.assign(ws, { pause: constVoid, resume: constVoid })
    const socket = yield* fromWebSocket(Effect.succeed(ws))
    yield* socket.reader
    const { write } = yield* socket.writer
    assert.isDefined(Effect.runFork(write("[]")).pollUnsafe())
    expect(send).toHaveBeenCalledWith("[]")
  }))

it.each([[16_383, 1], [16_384, 0]])("A client with %d unread bytes gets %d pongs", (bufferedAmount, count) => {
  const pong = vi.spyOn(WebSocket.prototype, "pong").mockReturnValue()
  WebSocketRoute.webSocketOptions.WebSocket!.prototype.pong.call({ bufferedAmount })
  expect(pong).toHaveBeenCalledTimes(count)
})

it("An empty message reaches no listener, and closes the connection with a reason", () => {
  const close = vi.fn()
  assert.isFalse(WebSocketRoute.webSocketOptions.WebSocket!.prototype.emit.call({ close }, "message", Buffer.alloc(0)))
  expect(close).toHaveBeenCalledWith(1008, "The message is empty.")
})

/** Sends a handshake to the route. Once `opens` has succeeded, the client has an endless supply of messages. */
const handshake = Effect.fnUntraced(
  function*(
    opens: Effect.Effect<void, string> = Effect.void,
    readable = true,
    pull: Effect.Effect<unknown, string> = Effect.succeed(["[]"])
  ) {
    const push = vi.fn()
    const net = { push, readable, writable: true, writableLength: 0, destroy: vi.fn(), remoteAddress: "127.0.0.1" }
    const serve = vi.fn((_connection: Connection) => Effect.never)
    const route = yield* HttpRouter.toHttpEffect(Layer.provide(WebSocketRoute.layer, [
      Layer.succeed(StreamingApi, stub({ serve })),
      Layer.succeed(Logins, stub({})),
      Layer.succeed(WebSocketRoute.StreamLimit, { admitStream: () => true, hasHeadroom: true }),
      FakeGuard.layer(),
      serverDefaults
    ]))
    const upgrade = Effect.succeed({
      reader: Effect.as(opens, { pull }),
      writer: Effect.succeed({ write: () => Effect.void })
    })
    const request = stub<HttpServerRequest.HttpServerRequest>({
      method: "GET",
      url: "/v1/stream",
      headers: {},
      source: { socket: net },
      upgrade
    })
    const { status } = yield* Effect.provideService(route, HttpServerRequest.HttpServerRequest, request)
    yield* TestClock.adjust(0)
    return { connection: serve.mock.lastCall?.[0], net, push, status }
  }
)

it.effect("A handshake has the status 101, or 400 if the WebSocket does not open", () =>
  Effect.gen(function*() {
    expect([(yield* handshake()).status, (yield* handshake(Effect.fail("invalid"))).status]).toEqual([101, 400])
  }))

it.effect("A handshake whose client has disconnected is not upgraded", () =>
  Effect.gen(function*() {
    expect(yield* handshake(Effect.void, false)).toMatchObject({ connection: undefined, status: 499 })
  }))

it.effect.each([
  { hasOperations: true, batch: disconnectsPerBatch },
  { hasOperations: false, batch: 1 }
])(
  "Simultaneous disconnects close one batch per iteration of the event loop: %j",
  ({ batch, hasOperations }) =>
    Effect.gen(function*() {
      const { connection, net, push } = yield* handshake()
      connection!.onOpen!(() => hasOperations)
      for (let count = 0; count <= batch; count++) net.push(null)
      expect(push).toHaveBeenCalledTimes(batch)
      yield* Effect.replicateEffect(Effect.yieldNow, 3)
      expect(push).toHaveBeenCalledTimes(batch + 1)
    })
)

it.effect("Simultaneous resets end one batch of connections with operations per iteration of the event loop", () =>
  Effect.gen(function*() {
    const { connection, net } = yield* handshake(Effect.void, true, Effect.fail("closed"))
    connection!.onOpen!(() => true)
    Object.assign(net, { errored: new Error("reset") })
    const read = Effect.forkChild(Stream.runDrain(connection!.messages), { startImmediately: true })
    const readers = yield* Effect.replicateEffect(read, disconnectsPerBatch + 1)
    assert.lengthOf(readers.filter((fiber) => fiber.pollUnsafe() === undefined), 1)
    yield* Fiber.joinAll(readers)
  }))

it.effect.each([{ writableLength: 2 ** 20 }, { writable: false }])(
  "A node reads nothing from a client with more than 1 MiB of unread responses, until the socket has %j",
  (change) =>
    Effect.gen(function*() {
      const { connection, net } = yield* handshake()
      net.writableLength = 2 ** 20 + 1
      const read = yield* Effect.forkChild(Stream.runHead(connection!.messages))
      yield* TestClock.adjust(200)
      assert.isUndefined(read.pollUnsafe())
      Object.assign(net, change)
      yield* TestClock.adjust(50)
      assert.isDefined(read.pollUnsafe())
    })
)

it.effect("A node disconnects a client with more than 64 MiB of unread responses", () =>
  Effect.gen(function*() {
    const { connection, net } = yield* handshake()
    for (const excess of [0, 1]) {
      net.writableLength = 2 ** 26 + excess
      connection!.send("[]")
      expect(net.destroy).toHaveBeenCalledTimes(excess)
    }
  }))
