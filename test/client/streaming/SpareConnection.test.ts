/** The option that disables the spare connection, and the warning about a spare in another cluster. */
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

const holderOf = Effect.fnUntraced(function*(clusterIds: Readonly<Record<string, string | undefined>>) {
  const nodes = new ScriptedNodes()
  for (const [node, id] of Object.entries(clusterIds)) if (id !== undefined) nodes.clusterIds.set(node, id)
  const lock = yield* (yield* nodes.client(["node1", "node2"])).acquire("a")
  yield* pass(15_000)
  assert.lengthOf(nodes.connected, 2)
  return { lock, nodes }
})

it.effect("a client whose spare reaches another cluster warns once, and keeps its lock", () =>
  Effect.gen(function*() {
    const { lock, nodes } = yield* holderOf({ node1: "c1", node2: "c2" })
    nodes.announce()
    yield* pass(100)
    assert.deepStrictEqual([nodes.logs.length, lock.signal.aborted], [1, false])
    for (const part of ["different clusters", "node1 is in cluster c1", "node2 is in cluster c2"]) {
      assert.include(nodes.logs[0], part)
    }
  }))

it.effect.each(["c1", undefined])(
  "the cluster IDs c1 and %s, and a later change of both, cause no warning",
  (node2) =>
    Effect.gen(function*() {
      const { nodes } = yield* holderOf({ node1: "c1", node2 })
      nodes.clusterIds.set("node1", "c2").set("node2", "c2")
      for (const { close } of nodes.peers) close()
      yield* pass(15_000)
      assert.deepStrictEqual([nodes.connected.length, nodes.logs], [2, []])
    })
)
