/**
 * Responses that are truncated at any byte: the client retries over another connection and holds exactly one grant.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { createClient } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { relayTo } from "../support/Relay.ts"
import { optionsFor, transports } from "./Transports.ts"

const limits = { rpc: [6, 16, 28, 40], streaming: [200, 360, 400, 460], http: [20, 200, 400, 600] }

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })(
  "An acquire whose response is truncated",
  (it) => {
    for (const transport of transports) {
      it.effect(`an acquire over ${transport} is retried and granted once if its response is truncated`, () =>
        Effect.gen(function*() {
          const node = yield* RealNode.RealNode
          const port = Number(node[transport === "rpc" ? "rpc" : "http"].split(":")[1])
          const proxy = yield* relayTo(port)
          proxy.responseLimits = limits[transport]
          const address = `127.0.0.1:${proxy.port}`
          yield* Effect.promise(async () => {
            await using client = await createClient(optionsFor(transport, { rpc: address, http: address }))
            const lock = await client.acquire(`cut/${transport}`)
            const { holders, lastToken } = await client.get(`cut/${transport}`)
            assert.deepStrictEqual([holders.length, lastToken], [1, lock.token])
          })
          assert.isAbove(proxy.connections().accepted, 3)
        }))
    }
  }
)
