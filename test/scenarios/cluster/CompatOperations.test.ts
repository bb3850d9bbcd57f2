/**
 * Tests the operations of the compatibility ports, which act by session hash: grants without expiry, holders with their
 * sessions, and changed TTLs and values.
 */
import { assert, describe } from "@effect/vitest"
import { TestClock } from "effect/testing"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import { awaitReply } from "../../../src/server/locks/Propose.ts"
import type { SessionOperation } from "../../../src/server/locks/SessionOperations.ts"
import { clusterTest, during, makeCluster } from "./Cluster.ts"

const session = SessionHash.make("chosen by the port")

const perform = ({ locks }: { readonly locks: Locks["Service"] }, operation: SessionOperation) =>
  during(awaitReply<SessionOperation["_tag"]>((settle) => {
    const cancel = locks.perform(operation, { session, seqDone: undefined }, settle)
    return () => cancel("detached")
  }))

const withoutExpiry = {
  _tag: "Acquire",
  lock: "cron",
  owner: "",
  waitMs: 0,
  value: "1",
  implicitSession: { ttlMs: Infinity, label: "redis" }
} as const

describe("A compatibility port", () => {
  clusterTest(
    "a lock without expiry survives a leader crash, and can later be given a value and an expiry",
    function*() {
      const cluster = yield* makeCluster(3)
      const first = yield* cluster.elect
      const [one, other] = cluster.others(first)
      const granted = yield* perform(cluster.at(one!), withoutExpiry)
      assert.deepInclude(granted, { _tag: "Granted", expires: "never" })
      yield* cluster.crash(first)
      yield* cluster.elect
      yield* cluster.start(first)
      yield* TestClock.adjust("10 seconds")
      const held = yield* during(cluster.at(other!).locks.holders("cron", "linearizable"))
      assert.deepStrictEqual(held.map(({ expires, session, value }) => ({ expires, session, value })), [
        { expires: "never", session, value: "1" }
      ])
      const { token } = held[0]!
      assert.deepInclude(yield* perform(cluster.at(first), { _tag: "SetValue", lock: "cron", token, value: "2" }), {
        _tag: "ValueSet"
      })
      const renewed = yield* perform(cluster.at(other!), { _tag: "RenewSession", ttlMs: 5000 })
      assert.deepInclude(renewed, { ttlMs: 5000, expiresInMs: 5000 })
      const [present] = yield* during(cluster.at(one!).locks.holders("cron", "linearizable"))
      assert.deepInclude(present, { token, value: "2" })
      assert.notProperty(present, "expires")
      yield* TestClock.adjust(6000)
      assert.deepStrictEqual(yield* during(cluster.at(one!).locks.holders("cron", "linearizable")), [])
    }
  )
})
