/** A client whose options come from `Config`. */
import { assert, layer } from "@effect/vitest"
import { Config, ConfigProvider, Context, Effect, Layer } from "effect"
import { LockClient } from "../../src/client/LockClient.ts"
import * as RealNode from "../cli/support/RealNode.ts"

/** Takes a lock with a client that is configured from these variables, and returns the holder's label. */
const labelWith = (env: Record<string, string>, options?: Parameters<typeof LockClient.layerConfig>[0]) =>
  LockClient.use((locks) => locks.withLock("a")(locks.get("a"))).pipe(
    Effect.map(({ holders }) => holders[0]?.label),
    Effect.provide(
      Layer.provide(LockClient.layerConfig(options), ConfigProvider.layer(ConfigProvider.fromEnv({ env })))
    )
  )

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("LockClient.layerConfig", (it) => {
  it.effect("the nodes default to the list in HOLDFAST_NODES, and other options have their own `Config`", () =>
    Effect.gen(function*() {
      const { rpc } = yield* RealNode.RealNode
      const options = { label: Config.String("POD"), ttl: Config.Duration("TTL") }
      const env = { HOLDFAST_NODES: `${rpc}, ${rpc}`, POD: "web-1", TTL: "20 seconds" }
      assert.strictEqual(yield* labelWith(env, options), "web-1")
    }))

  it.effect("the `nodes` option replaces HOLDFAST_NODES", () =>
    Effect.gen(function*() {
      const nodes = Config.succeed([`http://${(yield* RealNode.RealNode).http}`])
      assert.isString(yield* labelWith({ HOLDFAST_NODES: "malformed" }, { nodes }))
    }))

  it.effect("two layers in one memo map create two clients", () =>
    Effect.gen(function*() {
      const nodes = [(yield* RealNode.RealNode).rpc]
      const [memoMap, scope] = [yield* Layer.makeMemoMap, yield* Effect.scope]
      const build = (label: string) => Layer.buildWithMemoMap(LockClient.layerRpc({ nodes, label }), memoMap, scope)
      yield* build("first")
      const locks = Context.get(yield* build("second"), LockClient)
      const { holders } = yield* locks.withLock("a")(locks.get("a"))
      assert.strictEqual(holders[0]?.label, "second")
    }))

  it.effect("without nodes, the layer fails with a `ConfigError` that names the variable", () =>
    Effect.gen(function*() {
      const error = yield* Effect.flip(labelWith({}))
      assert.strictEqual(error._tag, "ConfigError")
      assert.include(error.message, "HOLDFAST_NODES")
    }))
})
