/**
 * Three real processes without faults: they elect a leader, grant locks through any node, and keep them for their TTL.
 * Failover.test.ts covers process failures.
 */
import { assert, layer } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { connect } from "node:net"
import { acquire, release, renew, show, tokensOf } from "../../support/Locks.ts"
import { TestCluster } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const nowMillis = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

/** Holds a lock with a session just renewed through another node, and returns when the renewal was sent. */
const holdAndRenew = Effect.fnUntraced(
  function*(name: string, ttlMs: number, [one, other]: readonly [TestNode, TestNode]) {
    while (true) {
      const begun = yield* nowMillis
      const { body: { session, token } } = yield* acquire(one, name, { ttlMs })
      const sent = yield* nowMillis
      const { status } = yield* renew(other, String(session))
      if (status === 200) return { session: String(session), token: Number(token), sent }
      // If the machine stalled that long, the session has expired.
      assert.isAtLeast((yield* nowMillis) - begun, ttlMs)
    }
  }
)

layer(TestCluster.layerWithLongTimeouts(3), { excludeTestServices: true, timeout: 90_000 })(
  "A cluster of three processes",
  (it) => {
    it.effect("three nodes elect one leader with two followers, and list each other as members", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const { followers, leader } = yield* cluster.healed
        assert.lengthOf(followers, 2)
        for (const node of cluster.nodes) {
          const { leaderId, members, nodeId } = yield* node.status
          assert.strictEqual(nodeId, node.nodeId)
          assert.strictEqual(leaderId, leader.nodeId)
          assert.deepStrictEqual(
            members.map(({ http, self }) => [http, self]),
            cluster.nodes.map((each) => [
              `127.0.0.1:${each.httpPort}`,
              each === node
            ])
          )
        }
      }))

    it.effect("a lock can be acquired through a follower, and every node shows the same holder", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const { followers: [follower, other] } = yield* cluster.healed
        assert.isDefined(follower)
        assert.isDefined(other)
        const granted = yield* acquire(follower, "a/b é", { ttlMs: 600_000 })
        assert.strictEqual(granted.status, 200)
        assert.deepInclude(granted.body, { name: "a/b é", mode: "exclusive", owner: "", ttlMs: 600_000 })
        for (const node of cluster.nodes) {
          assert.deepStrictEqual(tokensOf(yield* show(node, "a/b é")), [granted.body["token"]])
        }
        const rejected = yield* acquire(other, "a/b é", { ttlMs: 1_000 })
        assert.strictEqual(rejected.status, 409)
        assert.deepInclude(rejected.body, { type: "/problems/lock-held" })
        const { session, token } = granted.body
        assert.strictEqual((yield* release(other, "a/b é", { session, token })).status, 200)
        assert.deepStrictEqual(tokensOf(yield* show(follower, "a/b é")), [])
      }))

    it.effect("a waiter leaves the queue when its client closes the connection", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const { followers: [follower], leader } = yield* cluster.healed
        assert.isDefined(follower)
        const holder = yield* acquire(leader, "hang-up", { ttlMs: 600_000 })
        const queueLength = (length: number) =>
          until(
            `${length} wait`,
            Effect.map(show(leader, "hang-up"), ({ body }) => body["queueLength"] === length ? true : null)
          )
        const waiting = yield* Effect.forkChild(acquire(follower, "hang-up", { ttlMs: 30_000, waitMs: 600_000 }))
        yield* queueLength(1)
        yield* Fiber.interrupt(waiting)
        yield* queueLength(0)
        const { session, token } = holder.body
        yield* release(leader, "hang-up", { session, token })
        assert.deepStrictEqual(tokensOf(yield* show(leader, "hang-up")), [])
      }))

    it.effect("a waiter is granted the lock when the holder's TTL expires, and not before", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const { followers: [follower], leader } = yield* cluster.healed
        assert.isDefined(follower)
        const { sent, session, token } = yield* holdAndRenew("ttl", 1_500, [leader, follower])
        const granted = yield* acquire(follower, "ttl", { ttlMs: 30_000, waitMs: 20_000 })
        // test/scenarios/cluster/Leases.test.ts checks the upper bound, on a clock that process stalls do not affect.
        assert.isAtLeast((yield* nowMillis) - sent, 1_500)
        assert.strictEqual(granted.status, 200)
        assert.isAbove(Number(granted.body["token"]), token)
        assert.strictEqual((yield* renew(leader, session)).status, 404)
      }))

    it.effect("garbage sent to the Raft ports causes no election or outage", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const before = yield* cluster.healed
        const garbage = [
          Buffer.from("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
          Buffer.alloc(65_536, 0xff),
          Buffer.alloc(65_536),
          Buffer.from("holdfast"),
          Buffer.from([0])
        ]
        for (const node of cluster.nodes) for (const bytes of garbage) yield* sendBytes(node.raftPort, bytes)
        assert.strictEqual((yield* acquire(before.leader, "garbage", { ttlMs: 1_000 })).status, 200)
        const after = yield* cluster.settled()
        assert.strictEqual(after.term, before.term)
        assert.strictEqual(after.leader.nodeId, before.leader.nodeId)
      }))
  }
)

/** Sends data to a port, and returns when it is received or the connection closes. */
const sendBytes = (port: number, bytes: Buffer): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const socket = connect(port, "127.0.0.1", () => socket.end(bytes))
    socket.on("error", () => {})
    socket.on("close", () => resume(Effect.void))
    socket.resume()
  })
