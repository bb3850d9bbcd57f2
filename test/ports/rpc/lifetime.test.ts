/**
 * Startup and shutdown of the RPC port. A failed start explains why. A shutdown lets requests finish and completes in
 * bounded time, whatever the clients do.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Exit, Fiber, Layer, Scope, Stream } from "effect"
import { AdminClient } from "../../../src/client/AdminClient.ts"
import { untilTrue } from "../../support/Until.ts"
import { open, openAsClient } from "./RawRpc.ts"
import * as RpcTestServer from "./RpcTestServer.ts"

/** Far longer than any shutdown that does not wait for a client. */
const drainMillisMax = 60_000

/** Starts a server in its own scope, and a client. `stop` returns the duration of the shutdown. */
const start = Effect.fnUntraced(function*(options: RpcTestServer.Options) {
  const scope = yield* Scope.make()
  const server = yield* Layer.buildWithScope(RpcTestServer.layer(options), scope)
  const port = yield* Effect.provide(RpcTestServer.port, server)
  const client = yield* Layer.build(AdminClient.layer([{ host: "127.0.0.1", port }]))
  const stop = Effect.map(Effect.timed(Scope.close(scope, Exit.void)), ([took]) => Duration.toMillis(took))
  return { port, stop, admin: Context.get(client, AdminClient) }
})

describe("Shutdown of the RPC port", () => {
  it.live("shutdown does not wait if no request is in flight", () =>
    Effect.gen(function*() {
      const { admin, port, stop } = yield* start({ drainMillisMax })
      const idle = yield* open(port)
      assert.isBelow(yield* stop, drainMillisMax)
      yield* untilTrue(idle.isEnded)
      assert.strictEqual((yield* Effect.flip(admin.members))._tag, "NodeLost")
    }))

  it.live("shutdown lets a request in flight finish", () =>
    Effect.gen(function*() {
      let hasStarted = false
      const takeSnapshot = Effect.sync(() => {
        hasStarted = true
      }).pipe(Effect.andThen(Effect.sleep("200 millis")), Effect.as({ index: 3, bytes: 4 }))
      const { admin, stop } = yield* start({ drainMillisMax, admin: { takeSnapshot } })
      const request = yield* Effect.forkChild(admin.takeSnapshot)
      yield* untilTrue(() => hasStarted)
      assert.isBelow(yield* stop, drainMillisMax)
      assert.deepStrictEqual(yield* Fiber.join(request), { index: 3, bytes: 4 })
    }))

  it.live("shutdown gives up on a request after the drain timeout", () =>
    Effect.gen(function*() {
      let hasStarted = false
      const transferLeadership = () => Effect.andThen(Effect.sync(() => void (hasStarted = true)), Effect.never)
      const { admin, stop } = yield* start({ drainMillisMax: 200, admin: { transferLeadership } })
      const request = yield* Effect.forkChild(Effect.flip(admin.transferLeadership(null)))
      yield* untilTrue(() => hasStarted)
      // Node.js timers round to whole milliseconds of their own clock.
      assert.isAtLeast(yield* stop, 199)
      assert.strictEqual((yield* Fiber.join(request))._tag, "OutcomeUnknown")
    }))

  it.live("shutdown does not wait for a client that does not read its responses", () =>
    Effect.gen(function*() {
      const chunk = new Uint8Array(256 * 1024)
      const downloadSnapshot = Effect.succeed(Stream.forever(Stream.make(chunk)))
      const { port, stop } = yield* start({ drainMillisMax: 200, admin: { downloadSnapshot } })
      const stalled = yield* openAsClient(port)
      stalled.socket.pause()
      stalled.ask(...Array.from({ length: 40 }, () => "downloadSnapshot"))
      yield* Effect.sleep("200 millis")
      assert.isBelow(yield* stop, drainMillisMax)
      yield* untilTrue(() => stalled.socket.resume().destroyed)
    }))
})

describe("Startup of the RPC port", () => {
  it.live("startup fails with an explanation if the RPC port is in use", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const error = yield* Effect.flip(Effect.scoped(Layer.build(RpcTestServer.layer({ port }))))
      assert.strictEqual(error._tag, "ListenError")
      assert.include(error.message, `Cannot serve RPC on 127.0.0.1:${port}: port ${port} is in use.`)
    }).pipe(Effect.provide(RpcTestServer.layer())))
})
