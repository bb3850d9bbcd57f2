/**
 * Three real processes whose leader is killed or frozen, or which are all stopped: a granted lock stays granted, with
 * the same token, and no other client gets it.
 */
import { assert, layer } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { stagesSince } from "../../support/FailoverStages.ts"
import type { Reply } from "../../support/Http.ts"
import { acquire, openSession, renew, show, tokensOf } from "../../support/Locks.ts"
import { TestCluster } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

/**
 * The minimum election timeout. It is much longer than the default, so an earlier election proves that the leader's
 * death was detected immediately.
 */
const electionMillisMin = 1_000
const flags = [
  `--election-millis-min=${electionMillisMin}`,
  "--election-millis-max=1500",
  "--leader-wait-millis=60000"
]

const nowMillis = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

/**
 * Kills the leader and immediately requests another lock from a survivor. Returns how long the survivors had no leader
 * before one of them requested votes, according to their logs.
 */
const killTheLeader = Effect.fnUntraced(function*(name: string) {
  const cluster = yield* TestCluster
  const { followers: [follower, other], leader, term } = yield* cluster.healed
  assert.isDefined(follower)
  assert.isDefined(other)
  const held = yield* acquire(leader, name, { ttlMs: 600_000 })
  const killedAt = yield* Clock.currentTimeMillis
  yield* leader.kill("SIGKILL")
  const next = yield* acquire(follower, `${name}, after`, { ttlMs: 60_000 })
  assert.strictEqual(next.status, 200)
  assert.isAbove(Number(next.body["token"]), Number(held.body["token"]))
  for (const node of [follower, other]) assert.deepStrictEqual(tokensOf(yield* show(node, name)), [held.body["token"]])
  assert.isAbove((yield* cluster.settled([follower, other])).term, term)
  const { asked, noticed } = stagesSince([follower, other], killedAt)
  return (asked ?? Infinity) - (noticed ?? 0)
})

layer(TestCluster.layerWith(3, flags), { excludeTestServices: true, timeout: 90_000 })("Leader failover", (it) => {
  it.effect("when the leader is killed, locks keep their tokens and an election starts before any timeout", () =>
    Effect.gen(function*() {
      const millis: Array<number> = []
      // A stalled survivor can spoil one or two attempts.
      while (millis.length < 3 && !millis.some((one) => one < electionMillisMin)) {
        millis.push(yield* killTheLeader(`lock ${millis.length}`))
      }
      assert.isBelow(Math.min(...millis), electionMillisMin, millis.join())
    }))

  it.effect("when the leader is killed, a waiter still gets the lock only after the holder's TTL", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const { followers: [follower], leader } = yield* cluster.healed
      assert.isDefined(follower)
      const sent = yield* nowMillis
      const held = yield* acquire(follower, "waited for", { ttlMs: 2_500 })
      const waiting = yield* Effect.forkChild(acquire(follower, "waited for", { ttlMs: 30_000, waitMs: 60_000 }))
      const waits = ({ body: { lastToken, queueLength } }: Reply) =>
        queueLength === 1 || lastToken !== held.body["token"]
      // If the machine stalled, the TTL may have expired by then.
      yield* until(
        "the waiter is queued",
        Effect.map(show(follower, "waited for"), (shown) => waits(shown) ? true : null)
      )
      yield* leader.kill("SIGKILL")
      const granted = yield* Fiber.join(waiting)
      const elapsed = (yield* nowMillis) - sent
      assert.strictEqual(granted.status, 200)
      assert.isAbove(Number(granted.body["token"]), Number(held.body["token"]))
      assert.isAtLeast(elapsed, 2_500)
    }))

  it.effect("a leader that was frozen for twice a lock's TTL steps down and serves no stale state", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const { followers: [follower, other], leader, term } = yield* cluster.healed
      assert.isDefined(follower)
      assert.isDefined(other)
      const ttlMs = 1_500
      const stale = yield* acquire(leader, "frozen", { ttlMs })
      yield* leader.kill("SIGSTOP")
      const frozen = yield* nowMillis
      const fresh = yield* acquire(other, "frozen", { ttlMs: 600_000, waitMs: 60_000 })
      assert.strictEqual(fresh.status, 200)
      assert.isAbove(Number(fresh.body["token"]), Number(stale.body["token"]))
      yield* Effect.sleep(Math.max(0, 2 * ttlMs - ((yield* nowMillis) - frozen)))
      // These requests are pending when it resumes, before it can learn of its successor.
      const asked = yield* Effect.forkChild(queryOldLeader(leader, String(stale.body["session"])))
      yield* Effect.sleep(200)
      yield* leader.kill("SIGCONT")
      const [shown, renewed, acquired] = yield* Fiber.join(asked)
      assert.deepStrictEqual(tokensOf(shown), [fresh.body["token"]])
      assert.strictEqual(renewed.status, 404)
      assert.strictEqual(acquired.status, 409)
      assert.deepStrictEqual(tokensOf(acquired), [fresh.body["token"]])
      const after = yield* cluster.settled()
      assert.notStrictEqual(after.leader.nodeId, leader.nodeId)
      assert.isAbove(after.term, term)
    }))

  it.effect("locks and tokens are preserved when all nodes restart", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const before = yield* cluster.healed
      const session = yield* openSession(before.leader, 60_000)
      const held = yield* acquire(before.leader, "kept over all", { session, value: "v" })
      yield* Effect.forEach(cluster.nodes, (node) => node.kill("SIGTERM"), { concurrency: "unbounded" })
      for (const node of cluster.nodes) assert.deepStrictEqual(yield* node.process().ended, { code: 0, signal: null })
      const after = yield* cluster.healed
      const shown = yield* show(after.leader, "kept over all")
      assert.deepInclude(shown.body["holders"], { ...firstHolder(shown), token: held.body["token"], value: "v" })
      assert.strictEqual((yield* renew(after.leader, session)).status, 200)
      const next = yield* acquire(after.leader, "another", { session })
      assert.isAbove(Number(next.body["token"]), Number(held.body["token"]))
    }))

  it.effect("no node's log contains a session ID after these failovers", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const { leader } = yield* cluster.healed
      const session = yield* openSession(leader, 60_000, "a label")
      yield* acquire(leader, "logged", { session })
      yield* renew(leader, session)
      const output = cluster.nodes.map((node) => node.said()).join("")
      assert.include(output, `"node":"${leader.nodeId}"`)
      assert.notInclude(output, session)
    }))
})

/** Concurrent requests to the old leader: read the holder, renew the session, and acquire the lock. */
const queryOldLeader = (leader: TestNode, session: string) =>
  Effect.all(
    [show(leader, "frozen"), renew(leader, session), acquire(leader, "frozen", { ttlMs: 1_000 })],
    { concurrency: "unbounded" }
  )

const firstHolder = ({ body: { holders } }: Reply): object => Array.isArray(holders) ? holders[0] : {}
