/** The option that disables the spare connection. */
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

it.effect.each([
  { variable: "", spare: undefined, connections: 2, warnings: 0 },
  { variable: "false", spare: undefined, connections: 1, warnings: 0 },
  { variable: "false", spare: true, connections: 2, warnings: 0 },
  { variable: "true", spare: false, connections: 1, warnings: 0 },
  { variable: "no", spare: undefined, connections: 2, warnings: 1 }
])(
  "the option `spare` takes precedence over HOLDFAST_SPARE: %j",
  ({ connections, spare, variable, warnings }) =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      const environment = ConfigProvider.layer(ConfigProvider.fromUnknown({ HOLDFAST_SPARE: variable }))
      yield* (yield* Effect.provide(nodes.client(nodes.rotation, { spare }), environment)).acquire("a")
      yield* pass(15_000)
      assert.deepStrictEqual([nodes.connected.length, nodes.logs.length], [connections, warnings])
    })
)

it.effect("a client without a spare keeps its lock when its node freezes, and returns to one connection", () =>
  Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    const lock = yield* (yield* nodes.client(nodes.rotation, { spare: false })).acquire("a")
    nodes.faults.set(nodes.active!, "frozen")
    yield* pass(45_000)
    assert.deepStrictEqual([lock.signal.aborted, nodes.connected], [false, [nodes.active]])
  }))
