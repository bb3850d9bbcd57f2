/**
 * A process with very many clients limits its concurrent handshakes per node, so a hung node does not delay the others.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type AddressInfo, createServer } from "node:net"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import { dial } from "../../src/client/transport/Dial.ts"
import { until } from "../e2e/harness/Until.ts"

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
