/** When a port can accept replacements for its connections. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Server, Socket } from "node:net"
import { ConnectionLimiter } from "../../src/net/ConnectionLimiter.ts"

it.effect("a port has headroom until it is more than a third full", () =>
  Effect.gen(function*() {
    const [server, limiter] = [new Server(), new ConnectionLimiter({ enter: null, connectionsMax: 6 })]
    yield* limiter.serve(server, () => Effect.void)
    for (const hasHeadroom of [true, true, false]) {
      server.emit("connection", new Socket())
      assert.strictEqual(limiter.hasHeadroom, hasHeadroom)
    }
  }))

it("a closed port has no headroom", () => {
  const limiter = new ConnectionLimiter({ enter: null, connectionsMax: 6 })
  limiter.close()
  assert.isFalse(limiter.hasHeadroom)
})
