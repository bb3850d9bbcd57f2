/** The option that makes a client try its addresses in the given order. */
import { assert, it } from "@effect/vitest"
import { Array, ConfigProvider, Effect } from "effect"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

const addresses = Array.makeBy(9, (at) => `node${at + 1}`)

it.effect.each([
  { variable: "", nodesOrdered: undefined, isOrdered: false, warnings: 0 },
  { variable: "true", nodesOrdered: undefined, isOrdered: true, warnings: 0 },
  { variable: "true", nodesOrdered: false, isOrdered: false, warnings: 0 },
  { variable: "false", nodesOrdered: true, isOrdered: true, warnings: 0 },
  { variable: "yes", nodesOrdered: undefined, isOrdered: false, warnings: 1 }
])(
  "the option `nodesOrdered` takes precedence over HOLDFAST_NODES_ORDERED: %j",
  ({ isOrdered, nodesOrdered, variable, warnings }) =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      const environment = ConfigProvider.layer(ConfigProvider.fromUnknown({ HOLDFAST_NODES_ORDERED: variable }))
      yield* (yield* Effect.provide(nodes.client(addresses, { nodesOrdered }), environment)).acquire("a")
      yield* pass(15_000)
      assert.deepStrictEqual([nodes.connected.join() === "node1,node2", nodes.logs.length], [isOrdered, warnings])
    })
)
