/** What a node reports about itself: its readiness, and the release to which it can be downgraded. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { oldestSupportedRelease } from "../../../src/data/Releases.ts"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { stub } from "../../support/Stub.ts"

const layerWith = (node: object) =>
  Layer.fresh(Layer.provide(ClusterStatus.layer, [Layer.succeed(RaftNode, stub(node)), serverDefaults]))

const healthy = { leaderId: "node1", isCaughtUp: true, stalled: null, tooSlow: null, waitsFor: null }
const notReady = "This node has no leader, or has not caught up with it."

it.effect.each([
  { faults: {}, reason: null },
  { faults: { tooSlow: "too slow" }, reason: "too slow" },
  { faults: { leaderId: null }, reason: notReady },
  { faults: { isCaughtUp: false }, reason: notReady },
  { faults: { isCaughtUp: false, tooSlow: "too slow" }, reason: "too slow" },
  { faults: { stalled: "ENOSPC", waitsFor: "disk space" }, reason: "disk space" },
  { faults: { leaderId: null, tooSlow: "too slow", waitsFor: "a quorum" }, reason: "a quorum" }
])(
  "with the faults $faults, a node's reason for being unready is $reason",
  ({ faults, reason }) =>
    Effect.gen(function*() {
      const status = Effect.succeed({ ...healthy, ...faults } as NodeStatus)
      const layer = layerWith({ status })
      assert.strictEqual(yield* Effect.provide(Effect.flatMap(ClusterStatus, ({ unready }) => unready), layer), reason)
    })
)

it.effect.each([[null, []], ["c1", ["c1"]]] as const)(
  "a node whose cluster ID is %j has the IDs %j in its status",
  ([clusterId, expected]) =>
    Effect.gen(function*() {
      const own = { ...healthy, clusterId, members: [], diagnoses: [], memory: { maxBytes: null } }
      const layer = layerWith({ status: Effect.succeed(own) })
      const status = yield* Effect.provide(Effect.flatMap(ClusterStatus, ({ status }) => status), layer)
      assert.deepStrictEqual("clusterId" in status ? [status.clusterId] : [], [...expected])
    })
)

it.effect("downgradeTarget is the previous release if that can read the node's state format, and otherwise null", () =>
  Effect.gen(function*() {
    const releaseWith = (stateFormat: number) => {
      const layer = layerWith({ status: Effect.succeed({ stateFormat }) })
      return Effect.provide(Effect.flatMap(ClusterStatus, ({ downgradeTarget }) => downgradeTarget), layer)
    }
    const { lockSnapshot, name } = oldestSupportedRelease
    assert.deepStrictEqual(yield* Effect.forEach([2, lockSnapshot, lockSnapshot + 1], releaseWith), [name, name, null])
  }))
