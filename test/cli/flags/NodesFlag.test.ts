/**
 * Node addresses come from `--nodes`, then `HOLDFAST_NODES`, then the defaults.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { resolveNodes, withClusterHint } from "../../../src/cli/flags/NodesFlag.ts"
import { NoNodeAnswers } from "../../../src/client/ClientErrors.ts"

const flag = Option.some

describe("Node addresses", () => {
  it.effect("node addresses come from --nodes, then HOLDFAST_NODES, then the defaults", () =>
    Effect.gen(function*() {
      const variables = { HOLDFAST_NODES: "a:1, [::1]:2" }
      assert.deepStrictEqual(yield* resolveNodes(flag("b:3"), variables), [{ host: "b", port: 3 }])
      assert.deepStrictEqual(yield* resolveNodes(Option.none(), variables), [
        { host: "a", port: 1 },
        { host: "::1", port: 2 }
      ])
      for (const none of [{}, { HOLDFAST_NODES: "" }]) {
        const nodes = yield* resolveNodes(Option.none(), none)
        assert.deepStrictEqual(nodes.map(({ port }) => port), [7081, 7082, 7083])
      }
    }))

  it("the connection error suggests `holdfast dev` only if the default addresses were used", () => {
    const silent = new NoNodeAnswers({ message: "no node answers" })
    const unnamed = withClusterHint(["run", "a", "--", "true"], {})
    assert.match(unnamed(silent).message, /^no node answers\. Run `holdfast dev` .* HOLDFAST_NODES$/)
    assert.strictEqual(withClusterHint(["locks", "--nodes=a:1"], {})(silent), silent)
    assert.strictEqual(withClusterHint(["locks"], { HOLDFAST_NODES: "a:1" })(silent), silent)
  })

  it.effect("the error for an invalid node address names the flag or variable that it came from", () =>
    Effect.gen(function*() {
      const fromFlag = yield* Effect.flip(resolveNodes(flag("a:1,b"), {}))
      assert.strictEqual(fromFlag.message, `--nodes must be a list of host:port addresses; got "b"`)
      const fromVariable = yield* Effect.flip(resolveNodes(Option.none(), { HOLDFAST_NODES: "," }))
      assert.strictEqual(fromVariable.message, `HOLDFAST_NODES must be a list of host:port addresses; got ""`)
    }))
})
