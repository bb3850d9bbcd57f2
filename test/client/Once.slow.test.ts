/** `once` against a real node, on every transport. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { createClient } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("once with a real node", (it) => {
  it.effect.each(["RPC", "the stream", "plain HTTP"])(
    "runs a key once over %s, also for a waiter",
    (transport) =>
      Effect.gen(function*() {
        const { http, rpc } = yield* RealNode.RealNode
        const options = {
          nodes: [transport === "RPC" ? rpc : `http://${http}`],
          streaming: transport === "the stream",
          label: "me"
        }
        const results = yield* Effect.promise(async () => {
          await using client = await createClient(options)
          const run = () => client.once(transport, "key", ({ token }) => token)
          return [...await Promise.all([run(), run()]), await run()]
        })
        const [token, ...others] = results.flatMap((result) => result.ran ? result.value : [])
        assert.isEmpty(others)
        for (const result of results) if (!result.ran) assert.include(result, { token: token!, label: "me" })
      })
  )
})
