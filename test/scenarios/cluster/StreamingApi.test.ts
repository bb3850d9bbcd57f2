/** The streaming API on a cluster: closed connections, pushed events and the replacement of credentials. */
import { assert, describe } from "@effect/vitest"
import { type Cause, Clock, Context, Effect, Fiber, Layer, Queue, Random, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as AccessKeyFormat from "../../../src/access/AccessKeyFormat.ts"
import { WindowSize } from "../../../src/node/admission/Window.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { idleMillisMax } from "../../../src/ports/http/streaming/IdleMonitor.ts"
import { StreamingApi } from "../../../src/ports/http/streaming/StreamingApi.ts"
import { graceMillis, retryMillisMax } from "../../../src/ports/http/streaming/UndeliveredAcquires.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { LocalNode, localNodeOf } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import type { Item } from "../../ports/http/streaming/RawWebSocket.ts"
import { change, withKey } from "../../server/access/Accounts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { clusterTest, during, makeCluster, type Running } from "./Cluster.ts"
import { portsOf } from "./GuardedNode.ts"

const elapse = (millis: number) => Effect.replicateEffect(TestClock.adjust(25), millis / 25, { discard: true })

const connect = Effect.fnUntraced(function*(at: Running, caller = noCredentials) {
  const { guard, locks } = yield* portsOf(at)
  yield* during(guard.catchUpFor(caller))
  const services = [
    Layer.succeed(Guard, guard),
    Layer.succeed(Locks, locks),
    Layer.succeed(LocalNode, localNodeOf(at.node))
  ] as const
  const api = Context.get(
    yield* Layer.build(Layer.provide(Layer.fresh(StreamingApi.layer), [...services, serverDefaults])),
    StreamingApi
  )
  const inbox = yield* Queue.unbounded<string, Cause.Done>()
  const responses = new Map<unknown, Item>()
  const events: Array<Item> = []
  const receive = (message: string) => {
    for (const item of JSON.parse(message) as Array<Item>) {
      if ("id" in item) responses.set(item["id"], item)
      else events.push(item)
    }
  }
  const served = yield* Effect.forkScoped(api.serve({ caller, messages: Stream.fromQueue(inbox), send: receive }))
  let lastId = 0
  /** Sends a request now, and returns an effect that waits for its response. */
  const send = (request: Item) => {
    const id = ++lastId
    Queue.offerUnsafe(inbox, JSON.stringify([{ id, ...request }]))
    const response: Effect.Effect<Item> = Effect.suspend(() =>
      responses.has(id) ? Effect.succeed(responses.get(id)!) : Effect.delay(response, 5)
    )
    return during(response)
  }
  /** Opens a session, and returns an acquire request in it. */
  const prepare = (name = "a") =>
    Effect.map(
      send({ op: "open", ttlMs: 600_000, notices: true }),
      ({ session }) => ({ op: "acquire", session, name, seq: 1, waitMs: 600_000 })
    )
  return { send, prepare, events, responses, close: Queue.end(inbox), closeCode: during(Fiber.join(served)) }
})

/** A cluster in which a client of the leader holds the lock `a`. */
const withHolder = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const leaderId = yield* cluster.elect
  const followerId = cluster.others(leaderId)[0]!
  const holder = yield* connect(cluster.at(leaderId))
  const held = yield* holder.prepare()
  yield* holder.send(held)
  const release = Effect.suspend(() => holder.send({ op: "end", session: held.session }))
  const lock = Effect.suspend(() => holder.send({ op: "get", name: "a" }))
  const isValid = (token: number, name = "a") =>
    Effect.map(holder.send({ op: "check", name, token }), ({ valid }) => valid)
  return { cluster, leaderId, followerId, follower: cluster.at(followerId), holder, release, lock, isValid }
})

/** Adds a waiter on a follower, and closes its connection. */
const withClosedWaiter = Effect.gen(function*() {
  const setup = yield* withHolder
  const waiter = yield* connect(setup.follower)
  const acquire = yield* waiter.prepare()
  void waiter.send(acquire)
  yield* elapse(100)
  yield* waiter.close
  return { ...setup, acquire }
})

describe("A closed connection", () => {
  clusterTest("a waiter stays for the grace period, and a later resumption queues again", function*() {
    const { acquire, holder, lock, release } = yield* withClosedWaiter
    yield* elapse(graceMillis - 100)
    assert.include(yield* lock, { queueLength: 1 })
    yield* elapse(500)
    assert.include(yield* lock, { queueLength: 0 })
    const resumed = holder.send(acquire)
    yield* elapse(100)
    assert.include(yield* lock, { queueLength: 1 })
    yield* release
    assert.include(yield* resumed, { status: 200, token: 2 })
  })

  clusterTest("a waiter that resumes on another node keeps its place beyond the grace period", function*() {
    const { acquire, holder, release } = yield* withClosedWaiter
    void holder.send(yield* holder.prepare())
    yield* elapse(graceMillis / 2)
    const resumed = holder.send(acquire)
    yield* elapse(2 * graceMillis)
    yield* release
    assert.include(yield* resumed, { status: 200, token: 2 })
  })

  clusterTest("an undelivered grant ends with the grace period, and a later resumption gets a new token", function*() {
    const { acquire, holder, isValid, release } = yield* withClosedWaiter
    yield* release
    yield* elapse(graceMillis - 200)
    assert.isTrue(yield* isValid(2))
    yield* elapse(600)
    assert.isFalse(yield* isValid(2))
    assert.include(yield* holder.send(acquire), { token: 3 })
  })

  clusterTest("a grant that was passed to the socket stays, although its duplicate is withdrawn", function*() {
    const { follower, isValid } = yield* withHolder
    const client = yield* connect(follower)
    const acquire = yield* client.prepare("b")
    assert.include(yield* client.send(acquire), { token: 2 })
    void client.send(acquire)
    yield* client.close
    yield* elapse(2 * graceMillis)
    assert.isTrue(yield* isValid(2, "b"))
  })

  clusterTest("a grant that a resumption has received on another node stays", function*() {
    const { acquire, holder, isValid, release } = yield* withClosedWaiter
    yield* release
    assert.include(yield* holder.send(acquire), { token: 2 })
    yield* elapse(2 * graceMillis)
    assert.isTrue(yield* isValid(2))
  })

  for (const closes of ["before", "during"]) {
    clusterTest(`a waiter whose connection closes ${closes} an outage leaves the queue afterward`, function*() {
      const { cluster, follower, followerId, lock } = yield* withHolder
      const waiter = yield* connect(follower)
      void waiter.send(yield* waiter.prepare())
      yield* elapse(100)
      if (closes === "before") yield* waiter.close
      yield* cluster.network.isolate(followerId)
      yield* elapse(2 * retryMillisMax)
      void waiter.send({ op: "ping" })
      yield* waiter.close
      yield* elapse(2 * graceMillis)
      for (const other of cluster.others(followerId)) yield* cluster.network.repair(followerId, other)
      yield* elapse(graceMillis / 2)
      assert.include(yield* lock, { queueLength: 1 })
      yield* elapse(2 * graceMillis)
      assert.include(yield* lock, { queueLength: 0 })
    })
  }

  clusterTest("a node with a full disk withdraws a grant that it has not applied", function*() {
    const { cluster, followerId, isValid, release } = yield* withClosedWaiter
    cluster.disk(followerId).trouble("full")
    yield* release
    assert.isTrue(yield* isValid(2))
    yield* elapse(2 * graceMillis)
    assert.isFalse(yield* isValid(2))
  })

  clusterTest("a node that cannot apply the resumed acquire does not dequeue the waiter", function*() {
    const { acquire, cluster, followerId, holder, release } = yield* withClosedWaiter
    yield* elapse(graceMillis - 500)
    cluster.disk(followerId).trouble("full")
    yield* elapse(300)
    const resumed = holder.send(acquire)
    yield* elapse(2 * graceMillis)
    yield* release
    assert.include(yield* resumed, { status: 200 })
  })

  clusterTest("1,100 waiters get a longer grace period, and then all leave the queue", function*() {
    const { follower, lock } = yield* withHolder
    const client = yield* connect(follower)
    const acquire = yield* client.prepare()
    for (let seq = 1; seq <= 1_100; seq++) void client.send({ ...acquire, seq, owner: String(seq) })
    yield* elapse(200)
    yield* client.close
    yield* elapse(graceMillis + 1_000)
    assert.include(yield* lock, { queueLength: 1_100 })
    yield* elapse(750)
    assert.include(yield* lock, { queueLength: 0 })
  })
})

describe("Resumptions that race with the withdrawal", () => {
  /** Runs `action` at a random time around the end of the grace period. */
  const aroundGraceEnd = <A, R>(action: Effect.Effect<A, never, R>) =>
    Effect.flatMap(
      Random.nextIntBetween(-300, 1_200),
      (millis) => Effect.forkScoped(Effect.delay(action, graceMillis + millis))
    )

  for (
    const fault of ["no fault", "slow links", "a slow disk", "an isolated leader", "an isolated follower"] as const
  ) {
    clusterTest(`with ${fault}, every delivered grant stays, and no other grant or waiter does`, function*() {
      const { cluster, followerId, holder, leaderId } = yield* withHolder
      const anyNode = Effect.map(Random.nextIntBetween(0, 2), (at) => cluster.at(cluster.ids[at]!))
      const races = []
      for (let at = 0; at < 40; at++) {
        const [held, acquire] = [yield* holder.prepare(`lock${at}`), yield* holder.prepare(`lock${at}`)]
        yield* holder.send(held)
        const connections = yield* Effect.replicateEffect(Effect.flatMap(anyNode, connect), 3)
        void connections[0]!.send(acquire)
        races.push({ held, acquire, connections })
      }
      yield* elapse(100)
      for (const { acquire, connections: [first, ...later], held } of races) {
        yield* first!.close
        yield* aroundGraceEnd(Effect.sync(() => holder.send({ op: "end", session: held.session })))
        for (const { close, send } of later) {
          const openMillis = yield* Random.nextIntBetween(0, 300)
          yield* aroundGraceEnd(Effect.andThen(Effect.sync(() => send(acquire)), Effect.delay(close, openMillis)))
        }
      }
      yield* elapse(graceMillis + 200)
      if (fault === "slow links") yield* cluster.network.delay(leaderId, followerId, 120)
      if (fault === "a slow disk") cluster.disk(followerId).syncTakes(200)
      if (fault === "an isolated leader") yield* cluster.network.isolate(leaderId, { silent: true })
      if (fault === "an isolated follower") yield* cluster.network.isolate(followerId, { silent: true })
      yield* elapse(2 * graceMillis)
      for (const id of cluster.ids) for (const other of cluster.others(id)) yield* cluster.network.repair(id, other)
      yield* elapse(4 * graceMillis)
      const deliveredCounts = new Set<number>()
      for (const { acquire: { name }, connections, held } of races) {
        yield* holder.send({ op: "end", session: held.session })
        const responses = connections.flatMap((connection) => [...connection.responses.values()])
        const delivered = new Set(responses.filter(({ status }) => status === 200).map(({ token }) => token))
        const { holders } = yield* holder.send({ op: "get", name })
        assert.deepStrictEqual((holders as Array<Item>).map(({ token }) => token), [...delivered], name)
        deliveredCounts.add(delivered.size)
      }
      assert.sameMembers([...deliveredCounts], [0, 1])
    })
  }
})

describe("A ping", () => {
  clusterTest("a ping reports the acquires that wait for admission, and not the waiters of a lock", function*() {
    const cluster = yield* Effect.provideService(makeCluster(3), WindowSize, { min: 1, initial: 1, max: 1 })
    const client = yield* connect(cluster.at(yield* cluster.elect))
    const acquires = yield* Effect.all(Array.from({ length: 5 }, () => client.prepare("door")))
    for (const id of cluster.ids) cluster.disk(id).syncTakes(20)
    acquires.forEach(client.send)
    assert.propertyVal(yield* client.send({ op: "ping" }), "queued", 4)
    yield* elapse(500)
    assert.notProperty(yield* client.send({ op: "ping" }), "queued")
  })
})

describe("Events", () => {
  for (const scope of ["lock", "session"]) {
    clusterTest(
      `an immediate force-release of the ${scope} sends a notice for the first of 1,100 sessions`,
      function*() {
        const { follower, holder } = yield* withHolder
        const client = yield* connect(follower)
        const acquires = yield* Effect.all(Array.from({ length: 1_100 }, (_, at) => client.prepare(`lock${at}`)))
        yield* Effect.all(acquires.map(client.send))
        yield* holder.send({ op: "free", name: "lock0", withinMs: 0, scope })
        yield* elapse(100)
        assert.deepStrictEqual(client.events.slice(1), [{ event: "notice", session: acquires[0]!.session }])
        assert.lengthOf(holder.events, 1)
      }
    )
  }

  clusterTest("a node reports a new leader, and stays ready during the election", function*() {
    const { cluster, follower, leaderId } = yield* withHolder
    const { events } = yield* connect(follower)
    yield* cluster.crash(leaderId)
    yield* elapse(1_500)
    assert.include(events.at(-1), { leaderId: yield* cluster.elect })
    assert.isTrue(events.every(({ ready }) => ready))
  })

  clusterTest("a node that stops applying entries reports that it is not ready, and still renews", function*() {
    const { cluster, follower, followerId } = yield* withHolder
    const { events, prepare, send } = yield* connect(follower)
    const { session } = yield* prepare()
    cluster.disk(followerId).trouble("full")
    yield* elapse(2_000)
    assert.include(events.at(-1), { ready: false })
    assert.include(yield* send({ op: "renew", session }), { status: 200 })
  })

  clusterTest("a connection stays open while it sends pings, and is closed once it is idle", function*() {
    const cluster = yield* makeCluster(1)
    const { closeCode, events, send } = yield* connect(cluster.at(yield* cluster.elect))
    for (let round = 0; round < 3; round++) {
      yield* TestClock.adjust(idleMillisMax - 1_000)
      assert.include(yield* send({ op: "ping" }), { status: 204 })
    }
    yield* TestClock.adjust(2 * idleMillisMax)
    assert.deepStrictEqual([events.at(-1)!["event"], yield* closeCode], ["closing", 1001])
  })
})

describe("Credentials", () => {
  let keyCount = 0
  const keyOf = Effect.fnUntraced(function*({ node }: Running, account: string, validMillis: number, more = {}) {
    const key = AccessKeyFormat.make(new Uint8Array(16).fill(++keyCount), "0".repeat(64))
    const hash = AccessKeyFormat.hashOf(key)
    const endsAt = (yield* Clock.currentTimeMillis) + validMillis
    yield* during(
      Effect.provideService(
        change({ _tag: "MakeKey", account, may: ["acquire:*"], hash, endsAt, ...more }),
        RaftNode,
        node
      )
    )
    return { key: AccessKeyFormat.format(key), caller: withKey(hash) }
  })

  const waitingWith = Effect.fnUntraced(function*(validMillis: number, nextValidMillis: number) {
    const setup = yield* withHolder
    const first = yield* keyOf(setup.follower, "worker", validMillis)
    const { key } = yield* keyOf(setup.follower, "worker", nextValidMillis)
    const client = yield* connect(setup.follower, first.caller)
    const response = client.send(yield* client.prepare())
    yield* elapse(500)
    assert.include(yield* client.send({ op: "authenticate", key }), { status: 204 })
    yield* elapse(3_000)
    return { ...setup, client, response }
  })

  clusterTest("a waiter keeps its place when its replaced credential expires", function*() {
    const { release, response } = yield* waitingWith(2_000, 60_000)
    yield* release
    assert.include(yield* response, { status: 200 })
  })

  clusterTest("the expiry of the new credential ends the wait and the connection", function*() {
    const { client, lock, response } = yield* waitingWith(60_000, 2_000)
    assert.include(yield* response, { status: 401 })
    assert.strictEqual(yield* client.closeCode, 1008)
    assert.include(yield* lock, { queueLength: 0 })
  })

  clusterTest("an invalid credential or another account is rejected, and the old credential stays", function*() {
    const { follower } = yield* withHolder
    const { prepare, send } = yield* connect(follower, (yield* keyOf(follower, "worker", 60_000)).caller)
    const acquire = yield* prepare("b")
    const [expired, foreign] = [yield* keyOf(follower, "worker", 1), yield* keyOf(follower, "other", 60_000)]
    for (const [key, status] of [["text", 401], [expired.key, 401], [foreign.key, 403]]) {
      assert.include(yield* send({ op: "authenticate", key }), { status })
    }
    assert.include(yield* send(acquire), { status: 200 })
  })

  clusterTest("the rate limit rejects a new acquire, but not the resumption of a wait", function*() {
    const { follower, release } = yield* withHolder
    const { caller } = yield* keyOf(follower, "worker", 60_000, { limits: { rate: 1 } })
    const { prepare, send } = yield* connect(follower, caller)
    const acquire = yield* prepare()
    void send(acquire)
    yield* elapse(100)
    assert.include(yield* send(yield* prepare()), { status: 429 })
    const resumed = send(acquire)
    yield* elapse(100)
    yield* release
    assert.include(yield* resumed, { status: 200 })
  })

  clusterTest("the rate limit neither rejects nor counts the resumption of a granted acquire", function*() {
    const { follower } = yield* withHolder
    const { caller } = yield* keyOf(follower, "worker", 60_000, { limits: { rate: 2 } })
    const { prepare, send } = yield* connect(follower, caller)
    const [b, c, d] = [yield* prepare("b"), yield* prepare("c"), yield* prepare("d")]
    yield* send(b)
    yield* elapse(100)
    const responses = yield* Effect.all([b, b, c, d, b].map(send))
    assert.deepStrictEqual(responses.map(({ status }) => status), [200, 200, 200, 429, 200])
  })

  clusterTest("the account's session limit is announced and enforced", function*() {
    const { follower } = yield* withHolder
    const { caller } = yield* keyOf(follower, "worker", 60_000, { limits: { sessions: 1 } })
    const { events, prepare, send } = yield* connect(follower, caller)
    yield* prepare()
    assert.include(events[0]!["limits"], { sessions: 1 })
    assert.include(yield* send({ op: "open", ttlMs: 5_000 }), { status: 429 })
  })
})
