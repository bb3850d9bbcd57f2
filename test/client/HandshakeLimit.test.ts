/**
 * A process with very many clients limits its concurrent handshakes per node, so a hung node does not delay the others.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { type AddressInfo, createServer } from "node:net"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import { dial } from "../../src/client/transport/Dial.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"
import { until } from "../support/Until.ts"

const { certificate, pin, privateKey } = newKey([])
const credentials = { pin, key: null, own: { key: privateKey, cert: certificate } }

/** Accepts connections and never responds. */
const silentNode = Effect.gen(function*() {
  let connections = 0
  const server = yield* Effect.acquireRelease(
    Effect.callback<ReturnType<typeof createServer>>((resume) => {
      const server = createServer((net) => {
        connections += 1
        net.on("error", () => {})
      })
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => server.close())
  )
  const { port } = server.address() as AddressInfo
  return { host: "127.0.0.1", port, connections: () => connections }
})

describe("A process that dials a hung node", () => {
  it.live("at most 16 handshakes to a hung node are in flight, and other nodes are still dialed", () =>
    Effect.gen(function*() {
      const [one, other] = [yield* silentNode, yield* silentNode]
      for (const { host, port } of [one, other]) {
        const dialing = Effect.provideService(dial({ host, port }), CurrentCredentials, Effect.succeed([credentials]))
        for (let client = 0; client < 40; client++) yield* Effect.forkScoped(Effect.ignore(dialing))
      }
      for (const { connections } of [one, other]) {
        yield* Effect.orDie(until("16 handshakes have started", Effect.sync(() => connections() >= 16 ? true : null)))
      }
      yield* Effect.sleep("50 millis")
      assert.deepStrictEqual([one.connections(), other.connections()], [16, 16])
    }))
})

it.live("a process opens at most 64 plaintext connections to a hung node at a time", () =>
  Effect.gen(function*() {
    const { connections, host, port } = yield* silentNode
    const { connect } = yield* ClientTransport
    // The test clock keeps the attempts from timing out.
    const connecting = Effect.provideService(connect(`${host}:${port}`, () => {}), Clock.Clock, yield* TestClock.make())
    for (let client = 0; client < 80; client++) yield* Effect.forkScoped(Effect.ignore(connecting))
    yield* Effect.orDie(until("64 connections are open", Effect.sync(() => connections() >= 64 ? true : null)))
    yield* Effect.sleep("50 millis")
    assert.strictEqual(connections(), 64)
  }).pipe(Effect.provide(RpcTransport.layer([]))))
