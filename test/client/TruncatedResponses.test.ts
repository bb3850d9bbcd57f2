/**
 * Responses that are truncated at any byte: the client retries over another connection and holds exactly one grant.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { type AddressInfo, connect, createServer } from "node:net"
import { createClient } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { optionsFor, transports } from "./Transports.ts"

/** A proxy that closes each connection after the node has sent a given number of bytes. */
const proxyTo = (port: number, bytesOf: (connection: number) => number) =>
  Effect.acquireRelease(
    Effect.callback<{ readonly port: number; readonly connections: () => number; readonly end: () => void }>(
      (resume) => {
        let connections = 0
        const server = createServer((client) => {
          let left = bytesOf(connections++)
          const node = connect(port, "127.0.0.1")
          const end = () => {
            client.destroy()
            node.destroy()
          }
          client.on("error", end).on("close", end).on("data", (bytes) => node.write(bytes))
          node.on("error", end).on("close", end).on("data", (bytes) => {
            client.write(bytes.subarray(0, left))
            left -= bytes.length
            if (left <= 0) client.end(end)
          })
        })
        server.listen(0, "127.0.0.1", () => {
          const { port } = server.address() as AddressInfo
          resume(Effect.succeed({ port, connections: () => connections, end: () => void server.close() }))
        })
      }
    ),
    ({ end }) => Effect.sync(end)
  )

const limits = { rpc: [6, 16, 28, 40], streaming: [200, 360, 400, 460], http: [20, 200, 400, 600] }

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })(
  "An acquire whose response is truncated",
  (it) => {
    for (const transport of transports) {
      it.effect(`an acquire over ${transport} is retried and granted once if its response is truncated`, () =>
        Effect.gen(function*() {
          const node = yield* RealNode.RealNode
          const port = Number(node[transport === "rpc" ? "rpc" : "http"].split(":")[1])
          const proxy = yield* proxyTo(port, (connection) => limits[transport][connection] ?? Infinity)
          const address = `127.0.0.1:${proxy.port}`
          yield* Effect.promise(async () => {
            await using client = await createClient(optionsFor(transport, { rpc: address, http: address }))
            const lock = await client.acquire(`cut/${transport}`)
            const { holders, lastToken } = await client.get(`cut/${transport}`)
            assert.deepStrictEqual([holders.length, lastToken], [1, lock.token])
          })
          assert.isAbove(proxy.connections(), 3)
        }))
    }
  }
)
