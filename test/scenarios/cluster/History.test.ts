/**
 * Tests that a lock's history is the same on all nodes, and survives crashes, snapshots and leader changes.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

const noon = Date.parse("2026-01-02T12:00:00.000Z")

describe("A lock's history", () => {
  clusterTest(
    "a lock's history is the same on every node, including one restored from a snapshot",
    function*() {
      yield* TestClock.setTime(noon)
      const small = { snapshots: { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 } }
      const cluster = yield* makeCluster(3, undefined, small)
      const leader = yield* cluster.elect
      const [late] = cluster.others(leader)
      yield* cluster.crash(late!)
      const { locks } = cluster.at(leader)
      const since = yield* Effect.clockWith((clock) => clock.currentTimeMillis)
      const { session, token } = yield* during(locks.acquire("door", { ...wanted, label: "ann" }))
      yield* TestClock.adjust(3000)
      yield* during(SessionApi.release(locks, "door", { session, token }))
      yield* during(locks.acquire("door", { ...wanted, label: "bob", ttlMs: 60_000 }))
      for (let count = 0; count < 40; count++) yield* during(locks.openSession({ ttlMs: 5000, label: "" }))
      yield* cluster.start(late!)
      yield* TestClock.adjust(3000)
      const responses = yield* Effect.forEach(cluster.ids, (id) => cluster.at(id).locks.history("door", "stale"))
      const [first, second] = responses[0]!.history
      assert.deepInclude(first!, { label: "bob", token: 2, endedAt: null, ended: null })
      assert.deepInclude(second!, { label: "ann", token: 1, ended: "released" })
      const [grantedAt, endedAt] = [Date.parse(second!.grantedAt!), Date.parse(second!.endedAt!)]
      assert.isTrue(grantedAt >= since && grantedAt <= since + 100, second!.grantedAt!)
      assert.isTrue(endedAt - grantedAt >= 3000 && endedAt - grantedAt <= 3100, second!.endedAt!)
      const histories = responses.map(({ history }) => history.map((hold) => ({ ...hold, heldMs: 0 })))
      for (const other of histories) assert.deepStrictEqual(other, histories[0])
    }
  )
})
