/**
 * Tests that the timeouts of peer connections follow the election timeout, and allow for long round trips.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { clusterTest, makeCluster, pass } from "./Cluster.ts"

describe("peer connections", () => {
  clusterTest("a leader that is silent for less than the election timeout keeps its links and its term", function*() {
    const timings = { heartbeatMillis: 1_000, electionMillisMin: 10_000, electionMillisMax: 20_000 }
    const cluster = yield* makeCluster(3, undefined, { timings })
    yield* TestClock.adjust("25 seconds")
    const leader = yield* cluster.elect
    const { node } = cluster.at(leader)
    const { term } = yield* node.status
    yield* cluster.network.isolate(leader, { silent: true })
    yield* TestClock.adjust("8 seconds")
    assert.isTrue(node.compatPorts().every(({ isConnected }) => isConnected))
    for (const other of cluster.others(leader)) yield* cluster.network.repair(leader, other)
    yield* pass(100)
    assert.deepInclude(yield* node.status, { role: "Leader", term })
  })

  clusterTest("a node with round trips of 600 ms to its peers connects and stays connected", function*() {
    const cluster = yield* makeCluster(3)
    const far = cluster.others(yield* cluster.elect)[0]!
    yield* cluster.crash(far)
    yield* Effect.forEach(cluster.others(far), (other) => cluster.network.delay(far, other, 300))
    yield* cluster.start(far)
    yield* pass(7_000)
    for (let check = 0; check < 30; check++) {
      assert.isTrue(cluster.at(far).node.compatPorts().every(({ isConnected }) => isConnected))
      yield* pass(100)
    }
  })
})
