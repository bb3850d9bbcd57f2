/**
 * A waiting HTTP client that disconnects leaves the queue, and no other client is affected. The tests use real sockets,
 * and wait for events rather than for fixed times.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import type { Socket } from "node:net"
import { untilTrue } from "../../support/Until.ts"
import { makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, exchange, open, post, send } from "./RawHttp.ts"

const waiting = post("/v1/locks/a/acquire", { ttlMs: 5000, waitMs: 3_600_000 })
const granted = post("/v1/locks/a/acquire", { ttlMs: 5000 })

const disconnects: ReadonlyArray<readonly [way: string, hangUp: (socket: Socket) => unknown]> = [
  ["by closing", (socket) => socket.destroy()],
  ["by a reset", (socket) => socket.resetAndDestroy()],
  ["by half-closing", (socket) => socket.end()]
]

const recorder = makeRecorder()
const server = HttpTestServer.layer({ recorder })
const live = { excludeTestServices: true }

layer(server, live)("A waiting client that disconnects", (it) => {
  it.effect.each(disconnects)(
    "a waiting client that disconnects %s leaves the queue",
    ([, hangUp]) =>
      Effect.gen(function*() {
        const before = recorder.withdrawn
        const socket = yield* open(yield* HttpTestServer.port)
        socket.write(encode(waiting))
        yield* untilTrue(() => recorder.waiting === 1)
        assert.strictEqual(recorder.withdrawn, before)
        hangUp(socket)
        yield* untilTrue(() => recorder.waiting === 0)
        assert.strictEqual(recorder.withdrawn, before + 1)
      })
  )

  // Java's HTTP client offers HTTP/2 with its first request on a connection, and continues in HTTP/1.1.
  it.effect.each(["h2c", "websocket"])(
    "a disconnected client leaves the queue even if it offered an upgrade to %s",
    (protocol) =>
      Effect.gen(function*() {
        const before = recorder.withdrawn
        const socket = yield* open(yield* HttpTestServer.port)
        socket.write(encode({ ...waiting, headers: { ...waiting.headers, connection: "Upgrade", upgrade: protocol } }))
        yield* untilTrue(() => recorder.waiting === 1)
        socket.destroy()
        yield* untilTrue(() => recorder.waiting === 0)
        assert.strictEqual(recorder.withdrawn, before + 1)
      })
  )

  // With `Expect`, Node delivers the request through a different event.
  it.effect.each([{}, { expect: "100-continue" }])(
    "all pipelined acquires of a disconnected client are withdrawn (%o)",
    (expects) =>
      Effect.gen(function*() {
        const before = recorder.withdrawn
        const socket = yield* open(yield* HttpTestServer.port)
        const expecting = { ...waiting, headers: { ...waiting.headers, ...expects } }
        socket.write(Buffer.concat(Array.from({ length: 20 }, () => encode(expecting))))
        yield* untilTrue(() => recorder.waiting === 20)
        socket.destroy()
        yield* untilTrue(() => recorder.waiting === 0)
        assert.strictEqual(recorder.withdrawn, before + 20)
      })
  )

  it.effect("one waiter's disconnect does not affect other waiters", () =>
    Effect.gen(function*() {
      const before = recorder.withdrawn
      const port = yield* HttpTestServer.port
      const [one, other] = yield* Effect.all([open(port), open(port)])
      one.write(encode(waiting))
      other.write(encode(waiting))
      yield* untilTrue(() => recorder.waiting === 2)
      one.destroy()
      yield* untilTrue(() => recorder.waiting === 1)
      assert.strictEqual((yield* send(port, granted)).status, 200)
      assert.deepStrictEqual([recorder.waiting, recorder.withdrawn], [1, before + 1])
    }))
})

layer(server, live)("A client that does not wait", (it) => {
  it.effect("a request whose body is cut off by a disconnect never reaches the lock service", () =>
    Effect.gen(function*() {
      const calls = recorder.calls.length
      const port = yield* HttpTestServer.port
      const socket = yield* open(port)
      socket.write(encode(waiting).subarray(0, -3))
      yield* Effect.sleep("20 millis")
      socket.destroy()
      assert.strictEqual((yield* send(port, granted)).status, 200)
      assert.strictEqual(recorder.calls.length, calls + 1)
    }))

  it.effect("a client that disconnects after its response causes no withdrawal", () =>
    Effect.gen(function*() {
      const before = recorder.withdrawn
      const port = yield* HttpTestServer.port
      yield* send(port, granted)
      yield* send(port, { target: "/healthz" })
      assert.strictEqual(recorder.withdrawn, before)
    }))

  it.effect("a client can reuse its connection", () =>
    Effect.gen(function*() {
      const two = Buffer.concat([
        encode({ target: "/healthz" }),
        encode({ target: "/healthz", headers: { connection: "close" } })
      ])
      const received = yield* exchange(yield* HttpTestServer.port, two)
      assert.strictEqual(received.split("HTTP/1.1 200 OK").length - 1, 2)
    }))

  it.effect("a client can reuse its connection after offering an upgrade", () =>
    Effect.gen(function*() {
      const socket = yield* open(yield* HttpTestServer.port)
      let received = ""
      socket.setEncoding("utf8").on("data", (chunk) => {
        received += chunk
      })
      const responseCount = () => received.split("HTTP/1.1 200 OK").length - 1
      socket.write(encode({ ...granted, headers: { ...granted.headers, connection: "Upgrade", upgrade: "h2c" } }))
      yield* untilTrue(() => responseCount() === 1)
      socket.write(encode({ target: "/healthz", headers: { connection: "close" } }))
      yield* untilTrue(() => socket.closed)
      assert.strictEqual(responseCount(), 2)
    }))
})
