/**
 * Tests complete nodes whose leader is new, blocked, or transfers leadership over slow disks.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { allowed } from "../../../src/server/access/AuthorizationGuard.ts"
import { accountWith, as, change, tagOf, withKey } from "../../server/access/Accounts.ts"
import { type Cluster, clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"
import { portsOf } from "./GuardedNode.ts"

const advance = (millis: number) => Effect.replicateEffect(TestClock.adjust(25), millis / 25, { discard: true })

const setUp = Effect.fnUntraced(function*(size: number) {
  const cluster = yield* makeCluster(size, undefined, { leaderPlacement: "off" })
  const leader = yield* cluster.elect
  yield* during(cluster.at(leader).locks.acquire("held", { ...wanted, ttlMs: 60_000 }))
  const transfer = (to: NodeId) => cluster.at(leader).node.administer({ _tag: "Transfer", to })
  return { cluster, followers: cluster.others(leader), leader, transfer }
})

const split = Effect.fnUntraced(
  function*(cluster: Cluster, some: ReadonlyArray<NodeId>, others: ReadonlyArray<NodeId>) {
    for (const a of some) for (const b of others) yield* cluster.network.partition(a, b)
  }
)

describe("five nodes", () => {
  clusterTest("a revoked key works on no node if they split two to three just after an election", function*() {
    const { cluster, followers, leader, transfer } = yield* setUp(5)
    const [minority, majority] = [followers.slice(0, 2), [leader, ...followers.slice(2)]]
    const [elected, former] = [minority[0]!, withKey("former")]
    const administer = <A, E>(effect: Effect.Effect<A, E, RaftNode>) =>
      during(Effect.provideService(effect, RaftNode, cluster.at(leader).node))
    for (const account of ["worker", "former"]) yield* administer(accountWith(account, "admin"))
    const ports = yield* Effect.forEach(minority, (id) => portsOf(cluster.at(id)))
    const attempts = ports.map(({ guard }) => as(former)(tagOf(allowed(guard, "makeKey", undefined, Effect.void))))
    const useKey = during(Effect.all(attempts, { concurrency: "unbounded" }))
    yield* advance(500)
    assert.deepStrictEqual(yield* useKey, ["done", "done"])

    // The majority receives the first entry, but the connections close before it is acknowledged.
    for (const id of majority) cluster.disk(id).syncTakes(10)
    yield* Effect.forkChild(transfer(elected))
    while ((yield* cluster.leader) !== elected) yield* pass(1)
    yield* split(cluster, minority, majority)
    yield* advance(600)
    yield* administer(change({ _tag: "Revoke", account: "former", key: null }))
    for (const id of minority) assert.strictEqual((yield* cluster.at(id).node.status).leaderId, elected)
    assert.deepStrictEqual(yield* useKey, ["NoLeader", "NoLeader"])
  })

  clusterTest("grants resume within 3 s if the leader's only quorum includes a hung disk", function*() {
    const { cluster, followers: [hung, bridge, ...unreachable], leader } = yield* setUp(5)
    cluster.disk(hung!).trouble("hangs")
    yield* split(cluster, [leader], unreachable)
    yield* advance(2_900)
    yield* during(cluster.at(bridge!).locks.acquire("free", wanted), 100)
    assert.notStrictEqual(yield* cluster.leader, leader)
  })
})

describe("a leadership transfer", () => {
  clusterTest("a transfer takes one term with round trips of 300 ms and syncs of 200 ms", function*() {
    const { cluster, followers, leader, transfer } = yield* setUp(3)
    for (const id of cluster.ids) cluster.disk(id).syncTakes(200)
    for (const millis of [75, 150]) {
      for (const a of cluster.ids) for (const b of cluster.others(a)) yield* cluster.network.delay(a, b, millis)
      yield* advance(4_000)
    }
    const { term } = yield* cluster.at(leader).node.status
    const expected = { _tag: "Done", leaderId: followers[0], term: term + 1 }
    assert.deepStrictEqual<object>(yield* during(transfer(followers[0]!)), expected)
  })

  for (const [voteMillis, expected] of [[1_000, "Done"], [4_000, "Unknown"]] as const) {
    clusterTest(`an aborted transfer is ${expected} if the target's vote takes ${voteMillis} ms to sync`, function*() {
      const { cluster, followers, transfer } = yield* setUp(3)
      const disk = cluster.disk(followers[0]!)
      disk.syncTakes(20)
      yield* Effect.forkChild(Effect.gen(function*() {
        yield* Effect.delay(Effect.sync(() => disk.syncTakes(voteMillis)), 10)
        yield* Effect.delay(Effect.sync(() => disk.trouble(null)), 100)
      }))
      assert.strictEqual((yield* during(transfer(followers[0]!)))._tag, expected)
    })
  }
})
