/**
 * Startup and shutdown of the HTTP server. A failed start explains itself, and a shutdown responds to all pending
 * requests in bounded time.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Duration, Effect, Exit, Fiber, Layer, Scope } from "effect"
import { HttpServer } from "effect/http"
import type { Server as HttpServerOfNode } from "node:http"
import { connect, Server } from "node:net"
import { ListenError } from "../../../src/ports/ListenError.ts"
import { has, ipv6Loopback } from "../../support/Prerequisite.ts"
import { untilResult, untilTrue } from "../../support/Until.ts"
import { makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, exchange, json, open, parse, post, send } from "./RawHttp.ts"

/** The shutdown timeout, far longer than a shutdown takes when no client delays it. */
const drainMillisMax = 60_000

const waiting = post("/v1/locks/a/acquire", { ttlMs: 5000, waitMs: 3_600_000 })

describe("A server that cannot accept a connection", () => {
  it.live("the server keeps running after it fails to accept a connection with EMFILE", () =>
    Effect.gen(function*() {
      const listen = vi.spyOn(Server.prototype, "listen")
      const services = yield* Layer.build(HttpTestServer.layer({}))
      const [server] = listen.mock.contexts as [Server]
      listen.mockRestore()
      assert.isTrue(server.emit("error", Object.assign(new Error("accept EMFILE"), { code: "EMFILE" })))
      const port = yield* Effect.provide(HttpTestServer.port, services)
      assert.strictEqual((yield* send(port, { target: "/healthz" })).status, 200)
    }))
})

describe("An idle connection", () => {
  it.live("the default keep-alive timeout is longer than that of load balancers, and is configurable", () =>
    Effect.gen(function*() {
      const listen = vi.spyOn(Server.prototype, "listen")
      for (const keepAliveMillis of [undefined, 5]) yield* Layer.build(HttpTestServer.layer({ keepAliveMillis }))
      const servers = listen.mock.contexts as ReadonlyArray<unknown> as ReadonlyArray<HttpServerOfNode>
      listen.mockRestore()
      assert.deepStrictEqual(servers.map(({ keepAliveTimeout }) => keepAliveTimeout), [620_000, 5])
    }))
})

describe("A node that stops", () => {
  /** Starts a server with one idle connection and one waiting acquire. */
  const stop = (options: HttpTestServer.Options) =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const recorder = makeRecorder()
      const server = yield* Layer.buildWithScope(HttpTestServer.layer({ ...options, recorder }), scope)
      const port = yield* Effect.provide(HttpTestServer.port, server)
      const idle = yield* open(port)
      idle.write(encode({ target: "/healthz" }))
      yield* untilTrue(() => idle.bytesRead > 0)
      const waiter = yield* Effect.forkChild(exchange(port, encode(waiting)))
      yield* untilTrue(() => recorder.waiting === 1)
      const [took] = yield* Effect.timed(Scope.close(scope, Exit.void))
      return { response: parse(yield* Fiber.join(waiter)), port, recorder, tookMillis: Duration.toMillis(took) }
    })

  it.live("a stopping server responds to all waiting requests immediately", () =>
    Effect.gen(function*() {
      const { response, port, recorder, tookMillis } = yield* stop({ drainMillisMax })
      assert.strictEqual(response.status, 504)
      assert.strictEqual(json(response)["type"], "/problems/outcome-unknown")
      assert.isBelow(tookMillis, drainMillisMax)
      assert.strictEqual(recorder.waiting, 0)
      assert.strictEqual(yield* rejection(port), "ECONNREFUSED")
    }))

  it.live("a stopping server lets a request in flight finish, and then closes its connection", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const recorder = makeRecorder()
      const server = yield* Layer.buildWithScope(HttpTestServer.layer({ drainMillisMax, recorder }), scope)
      const port = yield* Effect.provide(HttpTestServer.port, server)
      const slow = yield* Effect.forkChild(exchange(port, encode(post("/v1/locks/slow/acquire", { ttlMs: 5000 }))))
      yield* untilTrue(() => recorder.calls.length === 1)
      const [took] = yield* Effect.timed(Scope.close(scope, Exit.void))
      assert.strictEqual(parse(yield* Fiber.join(slow)).status, 200)
      assert.isBelow(Duration.toMillis(took), drainMillisMax)
    }))

  it.live("a stopping server interrupts a stuck request after the timeout, and still responds to it", () =>
    Effect.gen(function*() {
      const { response, recorder, tookMillis } = yield* stop({ stubborn: true, drainMillisMax: 200 })
      assert.strictEqual(response.status, 504)
      assert.include(json(response)["detail"], "stopping")
      // Node's timers round to whole milliseconds.
      assert.isAtLeast(tookMillis, 199)
      assert.strictEqual(recorder.withdrawn, 1)
    }))
})

describe("A node that starts", () => {
  const start = (options: HttpTestServer.Options) => Effect.scoped(Layer.build(HttpTestServer.layer(options)))

  it.live("startup fails with advice if the HTTP port is in use", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const error = yield* Effect.flip(start({ port }))
      assert.instanceOf(error, ListenError)
      assert.include(error.message, `127.0.0.1:${port}`)
      assert.include(error.message, "in use")
      assert.include(error.message, "another port")
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("startup fails with an explanation if the listen address is not local", () =>
    Effect.gen(function*() {
      const error = yield* Effect.flip(start({ host: "192.0.2.1" }))
      assert.include(error.message, "this machine has no such address")
    }))

  it.live.runIf(has(ipv6Loopback))("the server can listen on IPv6", () =>
    Effect.gen(function*() {
      const { address } = yield* HttpServer.HttpServer
      assert.strictEqual(address._tag, "InetAddressV6")
    }).pipe(Effect.provide(HttpTestServer.layer({ host: "::1" }))))

  it.live("the server closes connections beyond its limit", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const first = yield* open(port)
      first.write(encode({ target: "/healthz" }))
      yield* untilTrue(() => first.bytesRead > 0)
      assert.strictEqual(yield* exchange(port, encode({ target: "/healthz" })), "")
      first.destroy()
      const response = yield* untilResult(send(port, { target: "/healthz" }), ({ status }) => status === 200)
      assert.strictEqual(response.status, 200)
    }).pipe(Effect.provide(HttpTestServer.layer({ connectionsMax: 1 }))))

  it.live("the server closes idle connections only at the connection limit", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      /** Opens this many connections, and completes one request on each. */
      const used = Effect.fnUntraced(function*(count: number) {
        const sockets = yield* Effect.replicateEffect(open(port), count)
        for (const socket of sockets) socket.resume().write(encode({ target: "/healthz" }))
        yield* untilTrue(() => sockets.every(({ bytesRead }) => bytesRead > 0))
        return sockets
      })
      const idle = yield* used(8)
      yield* Effect.sleep("20 millis")
      assert.isFalse(idle.some(({ closed }) => closed))
      yield* used(9)
      yield* untilTrue(() => idle.every(({ closed }) => closed))
    }).pipe(Effect.scoped, Effect.provide(HttpTestServer.layer({ connectionsMax: 10 }))))
})

const rejection = (port: number) =>
  Effect.callback<string | undefined>((resume) => {
    connect({ port, host: "127.0.0.1" }, () => resume(Effect.succeed("connected")))
      .on("error", (error: NodeJS.ErrnoException) => resume(Effect.succeed(error.code)))
  })
