/** What a node reports about itself: its readiness, and the oldest release to which it can be downgraded. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { earlierReleases } from "../../../src/data/Releases.ts"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"

it.effect("a node that has a leader and has caught up is ready, unless it is too slow", () =>
  Effect.gen(function*() {
    const unreadyWith = (tooSlow: string | null) => {
      const status = Effect.succeed({ leaderId: "node1", isCaughtUp: true, stalled: null, tooSlow } as NodeStatus)
      const layer = Layer.provide(ClusterStatus.layer, Layer.succeed(RaftNode, { status } as RaftNode["Service"]))
      return Effect.provide(Effect.flatMap(ClusterStatus, ({ unready }) => unready), Layer.fresh(layer))
    }
    assert.deepStrictEqual(yield* Effect.forEach([null, "too slow"], unreadyWith), [null, "too slow"])
  }))

it.effect("goesBackTo is the oldest release that can read the node's state format, or null", () =>
  Effect.gen(function*() {
    const releaseWith = (stateFormat: number) => {
      const node = { status: Effect.succeed({ stateFormat } as NodeStatus) } as RaftNode["Service"]
      const status = Layer.provide(ClusterStatus.layer, Layer.succeed(RaftNode, node))
      return Effect.provide(Effect.flatMap(ClusterStatus, ({ goesBackTo }) => goesBackTo), Layer.fresh(status))
    }
    const unreleased = earlierReleases.at(-1)!.lockSnapshot + 1
    assert.deepStrictEqual(yield* Effect.forEach([2, 3, 4, 5, 6, unreleased], releaseWith), [
      "0.1.0+3bde2ce",
      "0.1.0+fbe002c",
      "0.1.0+5a4fc2e",
      "0.2.0",
      "0.3.0",
      null
    ])
  }))
