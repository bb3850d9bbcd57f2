/** TLS handshakes on a port whose event loop is slow. */
import { assert, it } from "@effect/vitest"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { createConnection, type Socket } from "node:net"
import { connect } from "node:tls"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { pauseMillisMax } from "../../src/limiters/TimeShare.ts"
import { ConnectionLimiter, IdleConnections } from "../../src/net/ConnectionLimiter.ts"
import * as TlsDetection from "../../src/net/TlsDetection.ts"
import { makeBusyClock } from "../support/BusyClock.ts"
import { listenPaused } from "../support/Listener.ts"
import { untilTrue } from "../support/Until.ts"

const until = (condition: () => boolean) => TestClock.withLive(untilTrue(condition))

it.effect("a slow port starts one batch of handshakes per pause, and none for clients that have disconnected", () =>
  Effect.gen(function*() {
    const { handshakesPerBatch } = TlsDetection
    const { provide, work } = yield* makeBusyClock
    const counts = { started: 0, served: 0, dropped: 0 }
    const key = newKey([])
    const keys = Effect.sync(() => {
      counts.started += 1
      work(1_000)
      return [key]
    })
    // The timeout is shorter than a pause, and must not include the time in the queue.
    const negotiate = TlsDetection.make({ keys, alwaysRequestsCertificate: false, detectionMillisMax: 10 })
    const fork = yield* provide(FiberSet.makeRuntime())
    const accepted: Array<Socket> = []
    const { port } = yield* listenPaused((net) => {
      accepted.push(net)
      fork(Effect.map(negotiate(net, new IdleConnections()), (tls) => counts[tls === null ? "dropped" : "served"]++))
    })
    const dial = () => connect({ port, host: "127.0.0.1", rejectUnauthorized: false }).on("error", () => {})

    dial()
    yield* until(() => counts.served === 1)
    const queued = Array.from({ length: 10 + 2 * handshakesPerBatch }, dial)
    yield* until(() => accepted.slice(1).filter(({ bytesRead }) => bytesRead > 0).length === queued.length)
    for (const client of queued.slice(0, 10)) client.destroy()
    yield* until(() => counts.dropped === 10)
    for (const served of [1 + handshakesPerBatch, 1 + 2 * handshakesPerBatch]) {
      yield* TestClock.adjust(pauseMillisMax)
      yield* until(() => counts.served >= served)
      assert.deepStrictEqual(counts, { started: served, served, dropped: 10 })
    }
  }))

it.effect.each([[3, 2], [2, 5]] as const)(
  "a full port closes its oldest handshake instead of a new connection only above half of its reserve: %j",
  ([handshakes, closedAt]) =>
    Effect.gen(function*() {
      const accepted: Array<Socket> = []
      const { port, server } = yield* listenPaused((net) => accepted.push(net))
      const enter = (net: Socket) => accepted.indexOf(net) < 5 - handshakes ? Effect.succeed(net) : Effect.never
      yield* new ConnectionLimiter({ enter, connectionsMax: 1, reservedConnections: 4 }).serve(
        server,
        () => Effect.void
      )
      for (let count = 1; count <= 6; count++) {
        createConnection(port, "127.0.0.1").on("error", () => {})
        yield* until(() => accepted.length === count)
      }
      assert.deepStrictEqual(accepted.flatMap(({ destroyed }, at) => destroyed ? [at] : []), [closedAt])
    })
)
