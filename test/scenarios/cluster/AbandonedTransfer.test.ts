/**
 * Tests a leadership transfer to a node that cannot take over. The request is rejected and has no delayed effect.
 */
import { assert, describe } from "@effect/vitest"
import { clusterTest, during, makeCluster, pass } from "./Cluster.ts"

describe("A transfer target whose disk was full", () => {
  clusterTest("the target of an abandoned transfer does not depose the leader when its disk recovers", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const [target] = cluster.others(leader)
    cluster.disk(target!).trouble("full")
    const { node } = cluster.at(leader)
    const outcome = yield* during(node.administer({ _tag: "Transfer", to: target! }))
    assert.deepStrictEqual(outcome, { _tag: "Refused", reason: "unreachable" })
    const { term } = yield* node.status
    yield* pass(3000)
    cluster.disk(target!).trouble(null)
    for (let millis = 0; millis < 1500; millis += 5) {
      yield* pass(5)
      assert.strictEqual(yield* cluster.leader, leader)
    }
    assert.strictEqual((yield* node.status).term, term)
  })
})
