/**
 * The client with a node of another protocol version, as during an upgrade: it reports the mismatch or uses another
 * node.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { preamble } from "../../src/api/rpc/Wire.ts"
import { createClient, Unavailable } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { listenPaused } from "../support/Listener.ts"

/** Announces version 2 of the client protocol and ignores all input. */
const nodeOfVersion2 = listenPaused((socket) => socket.resume().write(Uint8Array.of(...preamble.subarray(0, 7), 2)))

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })(
  "A client with a node of another protocol version",
  (it) => {
    it.effect("a client reports the version mismatch if its only node uses another protocol version", () =>
      Effect.gen(function*() {
        const { port } = yield* nodeOfVersion2
        const error = yield* Effect.promise(async () => {
          await using client = await createClient({ nodes: [`127.0.0.1:${port}`] })
          // The client is closed only afterward.
          return await client.acquire("report", { wait: 500 }).then(() => "granted", (error: unknown) => error)
        })
        assert.instanceOf(error, Unavailable)
        assert.include(error.message, "uses RPC protocol version 2, but this release uses version 1")
      }))

    it.effect("a client skips a node of another protocol version and uses a compatible node", () =>
      Effect.gen(function*() {
        const { port } = yield* nodeOfVersion2
        const { rpc } = yield* RealNode.RealNode
        const token = yield* Effect.promise(async () => {
          await using client = await createClient({ nodes: [`127.0.0.1:${port}`, rpc] })
          return await client.withLock("report", async ({ token }) => token)
        })
        assert.isAbove(token, 0)
      }))
  }
)
