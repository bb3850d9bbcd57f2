/**
 * A process with very many clients limits its concurrent handshakes per node, so a hung node does not delay the others.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import { dial } from "../../src/client/transport/Dial.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"
import { listenPaused } from "../support/Listener.ts"
import { untilTrue } from "../support/Until.ts"

const { certificate, pin, privateKey } = newKey([])
const host = "127.0.0.1"
const credentials = { pin, key: null, own: { key: privateKey, cert: certificate } }

/** Accepts connections and never responds. */
const silentNode = listenPaused()

describe("A process that dials a hung node", () => {
  it.live("at most 16 handshakes to a hung node are in flight, and other nodes are still dialed", () =>
    Effect.gen(function*() {
      const [one, other] = [yield* silentNode, yield* silentNode]
      for (const { port } of [one, other]) {
        const dialing = Effect.provideService(dial({ host, port }), CurrentCredentials, Effect.succeed([credentials]))
        for (let client = 0; client < 40; client++) yield* Effect.forkScoped(Effect.ignore(dialing))
      }
      for (const { acceptedConnections } of [one, other]) {
        yield* untilTrue(() => acceptedConnections() >= 16)
      }
      yield* Effect.sleep("50 millis")
      assert.deepStrictEqual([one.acceptedConnections(), other.acceptedConnections()], [16, 16])
    }))
})

it.live("a process opens at most 64 plaintext connections to a hung node at a time", () =>
  Effect.gen(function*() {
    const { acceptedConnections, port } = yield* silentNode
    const { connect } = yield* ClientTransport
    // The test clock keeps the attempts from timing out.
    const connecting = Effect.provideService(connect(`${host}:${port}`, () => {}), Clock.Clock, yield* TestClock.make())
    for (let client = 0; client < 80; client++) yield* Effect.forkScoped(Effect.ignore(connecting))
    yield* untilTrue(() => acceptedConnections() >= 64)
    yield* Effect.sleep("50 millis")
    assert.strictEqual(acceptedConnections(), 64)
  }).pipe(Effect.provide(RpcTransport.layer([]))))
