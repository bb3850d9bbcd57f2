/**
 * A running node finds corruption on its disk, repairs it from memory, and reports both.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { StoreId } from "../../../src/raft/Membership.ts"
import { clusterTest, during, makeCluster, type Running, wanted } from "./Cluster.ts"

const intervalMillis = 10_000

const start = Effect.fnUntraced(function*(size: number, scrubIntervalMillis = intervalMillis) {
  const cluster = yield* makeCluster(size, undefined, { scrubIntervalMillis })
  const leader = yield* cluster.elect
  return { cluster, leader }
})

const hold = ({ locks }: Running, name: string) => during(locks.acquire(name, { ...wanted, ttlMs: 600_000 }))

const wait = (millis: number) => Effect.replicateEffect(TestClock.adjust(50), millis / 50, { discard: true })

const reportOf = ({ node }: Running) =>
  Effect.map(node.readings, ({ metrics: { diskCorruptions, diskRepairs }, status: { diagnoses } }) => ({
    found: { ...diskCorruptions },
    repaired: { ...diskRepairs },
    messages: diagnoses.flatMap(({ cause, message }) =>
      cause === "corruption" ? message.replace(/[\d.]+ s/, "N s") : []
    )
  }))

describe("Scrubbing", () => {
  clusterTest("a scrub repairs the logs of all nodes at once, and changes nothing that they had stored", function*() {
    const { cluster, leader } = yield* start(3)
    yield* hold(cluster.at(leader), "a")
    yield* wait(1_000)
    const before = cluster.ids.map((id) => cluster.disk(id).stored())
    for (const id of cluster.ids) cluster.disk(id).damageLog()
    yield* wait(intervalMillis + 4_000)
    for (const [at, id] of cluster.ids.entries()) {
      const [{ entries, peers, ...rest }, now] = [before[at]!, cluster.disk(id).stored()]
      assert.deepInclude(now, rest)
      assert.deepStrictEqual(now.entries.slice(0, entries.length), entries)
      assert.sameMembers([...now.peers.keys()], [...peers.keys()])
      assert.deepStrictEqual(yield* reportOf(cluster.at(id)), {
        found: { log: 1, snapshot: 0 },
        repaired: { log: 1, snapshot: 0 },
        messages: [`${id}: its corrupt log was repaired N s ago; check the disk`]
      })
    }
    for (const id of cluster.ids) yield* Effect.andThen(cluster.crash(id), cluster.start(id))
    yield* cluster.elect
  })

  clusterTest("a rewritten log keeps the high-water mark of a store that is not connected", function*() {
    const { cluster, leader } = yield* start(1)
    const [other, mark] = [StoreId.make("other"), { boots: 2, matchIndex: LogIndex.make(1) }]
    yield* cluster.crash(leader)
    Object.assign(cluster.disk(leader).stored(), { peers: new Map([[other, mark]]) })
    yield* cluster.start(leader)
    cluster.disk(leader).damageLog()
    yield* wait(intervalMillis + 1_000)
    assert.deepStrictEqual((yield* reportOf(cluster.at(leader))).repaired, { log: 1, snapshot: 0 })
    assert.deepStrictEqual(cluster.disk(leader).stored().peers.get(other), mark)
  })

  clusterTest("a scrub replaces a corrupt snapshot of an idle node, also a second time", function*() {
    const { cluster, leader } = yield* start(1)
    yield* during(cluster.at(leader).node.takeSnapshot)
    for (const count of [1, 2]) {
      cluster.disk(leader).damageSnapshot("bit")
      yield* wait(intervalMillis + 1_000)
      assert.deepStrictEqual((yield* reportOf(cluster.at(leader))).repaired, { log: 0, snapshot: count })
    }
    assert.lengthOf(cluster.disk(leader).snapshotNames(), 1)
    yield* Effect.andThen(cluster.crash(leader), cluster.start(leader))
  })

  clusterTest("without space for a new log, a node keeps writing to the old one, and retries the repair", function*() {
    const { cluster, leader } = yield* start(1)
    cluster.disk(leader).damageLog()
    cluster.disk(leader).failNextWrite("full")
    yield* wait(intervalMillis + 4_000)
    const { messages } = yield* reportOf(cluster.at(leader))
    assert.deepStrictEqual(messages, [`${leader}: its stored log is corrupt, and is not repaired yet`])
    yield* hold(cluster.at(leader), "a")
    yield* wait(intervalMillis)
    assert.deepInclude(yield* reportOf(cluster.at(leader)), {
      found: { log: 1, snapshot: 0 },
      repaired: { log: 1, snapshot: 0 }
    })
  })

  clusterTest("a write that runs into corruption rewrites the log, even with scrubbing off", function*() {
    const { cluster, leader } = yield* start(1, 0)
    cluster.disk(leader).damageLog()
    yield* wait(2 * intervalMillis)
    assert.deepStrictEqual((yield* reportOf(cluster.at(leader))).found, { log: 0, snapshot: 0 })
    cluster.disk(leader).failNextWrite("corrupt")
    const { token } = yield* hold(cluster.at(leader), "a")
    assert.deepStrictEqual((yield* reportOf(cluster.at(leader))).repaired, { log: 1, snapshot: 0 })
    yield* Effect.andThen(cluster.crash(leader), cluster.start(leader))
    yield* cluster.elect
    assert.isAbove((yield* hold(cluster.at(leader), "b")).token, token)
  })
})
