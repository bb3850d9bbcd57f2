/**
 * Tests that the replicated clock keeps advancing during a leadership transfer that does not complete, and stops
 * once the target is asked to campaign.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

const ttlMillis = 5000
const tickMillis = 250

describe("A target that takes a while to campaign", () => {
  clusterTest("no clock tick overtakes the target's vote requests, so the target wins the next term", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const target = cluster.others(leader)[0]!
    const { locks, node } = cluster.at(leader)
    yield* during(locks.acquire("door", wanted))
    const { term } = yield* node.status
    // The target acknowledges after one sync and requests votes after another, just after the next tick would be due.
    cluster.disk(target).syncTakes(130)
    const outcome = yield* during(node.administer({ _tag: "Transfer", to: target }))
    assert.deepStrictEqual<unknown>(outcome, { _tag: "Done", leaderId: target, term: term + 1 })
  })
})

describe("A leader that crashes during a stalled transfer", () => {
  for (const phase of [0, 60, 120, 180, 240]) {
    clusterTest(
      `a crash during a stalled transfer extends a lease by at most the outage and one tick (${phase} ms)`,
      function*() {
        const cluster = yield* makeCluster(3)
        const leader = yield* cluster.elect
        const [target] = cluster.others(leader)
        yield* pass(1000 + phase)
        yield* during(cluster.at(leader).locks.acquire("door", { ...wanted, ttlMs: ttlMillis }))
        const { expiresInMs: before } = (yield* during(cluster.at(leader).locks.get("door", "linearizable")))
          .holders[0]!
        // Shortly before the next tick is due.
        yield* pass(tickMillis - 10)
        cluster.disk(target!).trouble("full")
        const { node } = cluster.at(leader)
        const moving = yield* Effect.forkChild(node.administer({ _tag: "Transfer", to: target! }), {
          startImmediately: true
        })
        // Crash late: a transfer is abandoned after two quorum checks.
        let waited = 0
        for (; waited < 280 && !moving.pollUnsafe(); waited++) yield* pass(1)
        assert.isUndefined(moving.pollUnsafe())
        cluster.disk(target!).trouble(null)
        yield* cluster.crash(leader)
        while ((yield* cluster.leader) === null) yield* pass(1)
        const next = (yield* cluster.leader)!
        const { expiresInMs } = (yield* during(cluster.at(next).locks.get("door", "linearizable"))).holders[0]!
        const lost = expiresInMs - (before - (tickMillis - 10) - waited)
        assert.isAtMost(lost, tickMillis + 20, `${lost} ms beside the time without a leader`)
      }
    )
  }
})
