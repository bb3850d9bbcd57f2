/**
 * Tests a rolling restart in which nodes get new addresses, and know only the old addresses of their peers.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

clusterTest("two moved nodes form a quorum, even if the third node stops as soon as both have linked", function*() {
  const cluster = yield* makeCluster(3, undefined, { hasFixedAddresses: true })
  const last = yield* cluster.elect
  const moved = cluster.others(last)
  yield* pass(100)
  for (const [at, id] of moved.entries()) {
    yield* cluster.crash(id)
    yield* cluster.startAt(id, 9_181 + at)
    const status = Effect.delay(cluster.at(id).node.status, 1)
    yield* during(Effect.repeat(status, { until: ({ leaderId }) => leaderId === last }))
  }
  yield* cluster.crash(last)
  const { locks, node } = cluster.at(yield* cluster.elect)
  yield* during(locks.acquire("job", wanted))
  assert.includeMembers((yield* node.status).members.map(({ raft }) => raft), ["127.0.0.1:9181", "127.0.0.1:9182"])
})
