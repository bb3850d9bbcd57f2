/** The advice for a node that is corrupt at startup. `e2e/Corruption.test.ts` tests the rejoin itself. */
import { NodeFileSystem } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as AutomaticRejoin from "../../src/assembly/AutomaticRejoin.ts"
import { flags } from "../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../src/config/NodeConfig.ts"
import { corruptionAdvice, failure } from "../../src/storage/log/LogErrors.ts"
import { corruptFile } from "../../src/storage/snapshots/SnapshotErrors.ts"

describe.each([
  ["log", failure("corrupt", "data", "a wrong checksum")],
  ["snapshot", corruptFile({ path: "data", advice: corruptionAdvice }, "a wrong checksum")]
])("A node with a corrupt %s", (_, error) => {
  const messageWith = Effect.fnUntraced(function*(peers: string) {
    const { config } = yield* NodeConfig.load([flags({ nodeId: "a", dataDir: "data", peers, bootstrap: "auto" })])
    const start = Effect.provideService(AutomaticRejoin.start(Effect.fail(error)), NodeConfig, config)
    return (yield* Effect.flip(start)).message
  }, Effect.provide(NodeFileSystem.layer))

  it.effect("recommends a restore if it has no peers", () =>
    Effect.map(messageWith("a@127.0.0.1:9081"), (message) => {
      assert.match(message, /is corrupt: a wrong checksum\. .*holdfast snapshot restore/)
      assert.notMatch(message, /--(re)?join/)
    }))

  it.effect("recommends --join if it has peers", () =>
    Effect.map(messageWith("a@127.0.0.1:9081,b@127.0.0.1:9082"), (message) => assert.include(message, "--join")))
})
