/**
 * What a node tells sentinel and cluster clients as it loses peers and its quorum. `npm run check -- redis` runs real
 * clients against killed and partitioned nodes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import { slotOf } from "../../../src/ports/redis/DiscoveryReplies.ts"
import { Failover } from "../../../src/ports/redis/Failover.ts"
import { Subscriptions } from "../../../src/ports/redis/Subscriptions.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { cluster, connect } from "./support/MemoryPort.ts"

/** The test's node is n1 at 10.0.0.1, and its peers are n2 and n3. */
const setUp = Effect.gen(function*() {
  const state = {
    leaderlessMillis: 0,
    upMillis: 0,
    down: [] as ReadonlyArray<number>,
    neverConnected: [] as ReadonlyArray<number>,
    stalled: null as string | null,
    tooSlow: null as string | null
  }
  const failover = new Failover({
    status: Effect.sync(() => ({ nodeId: "n1", ...state }) as unknown as NodeStatus),
    compatPorts: () =>
      [1, 2, 3].map((number) => ({
        nodeId: NodeId.make(`n${number}`),
        isSelf: number === 1,
        isConnected: !state.down.includes(number),
        redis: state.neverConnected.includes(number) ? undefined : `10.0.0.${number}:6379`,
        etcd: undefined
      }))
  })
  const events: Array<string> = []
  const listen = Effect.suspend(() =>
    failover.listen({
      local: { host: "10.0.0.1", port: 6379 },
      publish: (channel, message) => channel === "+switch-master" && events.push(message),
      onQuorumLost: () => events.push("close")
    })
  )
  yield* listen
  yield* Effect.forkScoped(failover.monitor, { startImmediately: true })
  const change = (next: Partial<typeof state>) =>
    Effect.andThen(Effect.sync(() => Object.assign(state, next)), TestClock.adjust(500))
  return { ...yield* connect({ failover }), failover, events, change, listen, state }
})

const hostsIn = (reply: unknown) => JSON.stringify(reply).match(/10\.0\.0\.\d(?=[":])/g)

describe("A node with a quorum", () => {
  it.effect("a node with a quorum reports itself as the master and its peers as replicas and sentinels", () =>
    Effect.gen(function*() {
      const { ask } = yield* setUp
      assert.deepStrictEqual(yield* ask("SENTINEL get-master-addr-by-name any"), ["10.0.0.1", "6379"])
      for (const line of ["CLUSTER SLOTS", "CLUSTER NODES"]) {
        assert.deepStrictEqual(hostsIn(yield* ask(line)), ["10.0.0.1", "10.0.0.2", "10.0.0.3"])
      }
      assert.deepStrictEqual(hostsIn(yield* ask("SENTINEL SENTINELS any")), ["10.0.0.2", "10.0.0.3"])
      assert.deepStrictEqual([yield* ask("SENTINEL CKQUORUM any"), yield* ask("ROLE")], ["OK", ["master", 0, []]])
    }).pipe(Effect.provide(cluster)))

  it.effect("a node that has just become ready reports its quorum and its peers to a new connection", () =>
    Effect.gen(function*() {
      const { ask, change, listen, state } = yield* setUp
      yield* change({ leaderlessMillis: 2_000, down: [2, 3], neverConnected: [2, 3] })
      Object.assign(state, { leaderlessMillis: 0, down: [], neverConnected: [] })
      yield* listen
      assert.deepStrictEqual(hostsIn(yield* ask("SENTINEL SENTINELS any")), ["10.0.0.2", "10.0.0.3"])
      assert.strictEqual(yield* ask("SENTINEL CKQUORUM any"), "OK")
    }).pipe(Effect.provide(cluster)))

  it.effect("a node that loses a peer publishes +switch-master once for each requested master name", () =>
    Effect.gen(function*() {
      const { ask, change, events } = yield* setUp
      yield* ask("SENTINEL get-master-addr-by-name locks")
      yield* change({ leaderlessMillis: 500, down: [2] })
      assert.deepStrictEqual(events, ["mymaster", "locks"].map((name) => `${name} 10.0.0.2 6379 10.0.0.1 6379`))
      assert.deepStrictEqual(hostsIn(yield* ask("CLUSTER SLOTS")), ["10.0.0.1", "10.0.0.3"])
    }).pipe(Effect.provide(cluster)))

  it.effect("beyond 16 master names, a node stops announcing the name that was requested least recently", () =>
    Effect.gen(function*() {
      const { ask, change, events } = yield* setUp
      const others = Array.from({ length: 14 }, (_, at) => `other${at}`)
      for (const name of ["used", "unused", ...others, "used", "new"]) {
        yield* ask(`SENTINEL get-master-addr-by-name ${name}`)
      }
      yield* change({ down: [2] })
      assert.sameMembers(events.map((event) => event.split(" ")[0]), ["mymaster", "used", ...others, "new"])
    }).pipe(Effect.provide(cluster)))
})

describe("A node that is too slow", () => {
  it.effect.each([{ tooSlow: "slow" }, { stalled: "disk full" }])(
    "a node with %j sends its clients to a peer that it reaches, and is the master again once it recovers",
    (fault) =>
      Effect.gen(function*() {
        const { ask, change, events } = yield* setUp
        yield* change({ down: [2], ...fault })
        assert.deepStrictEqual(events, ["mymaster 10.0.0.1 6379 10.0.0.3 6379", "close"])
        yield* change({ stalled: null, tooSlow: null })
        assert.deepStrictEqual(yield* ask("SENTINEL get-master-addr-by-name any"), ["10.0.0.1", "6379"])
      }).pipe(Effect.provide(cluster))
  )
})

describe("A node without a quorum", () => {
  it.effect("an isolated node reports a different peer as the master every three seconds", () =>
    Effect.gen(function*() {
      const { ask, change } = yield* setUp
      yield* change({ leaderlessMillis: 2_000, down: [2, 3] })
      const masters = yield* Effect.forEach(
        [2_999, 3_000, 6_000],
        (upMillis) => Effect.andThen(change({ upMillis }), () => ask("SENTINEL get-master-addr-by-name any"))
      )
      assert.deepStrictEqual(hostsIn(masters), ["10.0.0.2", "10.0.0.3", "10.0.0.2"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a node that regains its quorum publishes +switch-master for a peer that is still down", () =>
    Effect.gen(function*() {
      const { change, events } = yield* setUp
      yield* change({ leaderlessMillis: 2_000, down: [2, 3] })
      assert.deepStrictEqual(events.splice(0), ["mymaster 10.0.0.1 6379 10.0.0.2 6379", "close"])
      yield* change({ leaderlessMillis: 0, down: [2] })
      assert.deepStrictEqual(events, ["mymaster 10.0.0.2 6379 10.0.0.1 6379"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a node without a quorum reports an unreachable peer as the master and closes connections once", () =>
    Effect.gen(function*() {
      const { ask, change, events } = yield* setUp
      yield* change({ leaderlessMillis: 2_000, down: [3] })
      assert.deepStrictEqual(events, ["mymaster 10.0.0.1 6379 10.0.0.3 6379", "close"])
      assert.deepStrictEqual(yield* ask("SENTINEL get-master-addr-by-name any"), ["10.0.0.3", "6379"])
      assert.deepStrictEqual(yield* ask("ROLE"), ["slave", "10.0.0.3", 6379, "connect", -1])
      assert.include(yield* ask("INFO"), "role:slave")
      assert.include(yield* ask("CLUSTER INFO"), "cluster_state:fail")
      assert.match(String(yield* ask("SENTINEL CKQUORUM any")), /^-NOQUORUM/)
    }).pipe(Effect.provide(cluster)))

  it.effect("a node sends MOVED only to cluster clients, and only while it has no quorum", () =>
    Effect.gen(function*() {
      const { ask, change, failover } = yield* setUp
      const standalone = yield* connect({ failover, from: "10.0.0.8" })
      yield* ask("CLUSTER SLOTS")
      yield* change({ leaderlessMillis: 2_000, down: [2, 3] })
      assert.strictEqual(yield* ask("GET foo"), "-MOVED 12182 10.0.0.2:6379")
      assert.isNull(yield* standalone.ask("GET foo"))
      yield* change({ leaderlessMillis: 0, down: [] })
      assert.isNull(yield* (yield* connect({ failover })).ask("GET foo"))
    }).pipe(Effect.provide(cluster)))

  it.effect("beyond 10,000 hosts of cluster clients, a node stops redirecting the least recent host", () =>
    Effect.gen(function*() {
      const { change, failover } = yield* setUp
      for (let host = 0; host <= 10_000; host++) failover.noteClusterClient(String(host))
      yield* change({ leaderlessMillis: 2_000, down: [2, 3] })
      const targetOf = (host: string) => failover.redirectFor(host, { host: "10.0.0.1", port: 6379 })?.host
      assert.deepStrictEqual(["0", "1", "10000"].map(targetOf), [undefined, "10.0.0.2", "10.0.0.2"])
    }).pipe(Effect.provide(cluster)))

  it.effect("MOVED closes the connection, so that a sentinel client on a cluster client's host moves too", () =>
    Effect.gen(function*() {
      const { ask, change, failover } = yield* setUp
      yield* ask("CLUSTER SLOTS")
      yield* change({ leaderlessMillis: 2_000, down: [2, 3] })
      const late = yield* connect({ failover })
      assert.strictEqual(yield* late.ask("GET foo"), "-MOVED 12182 10.0.0.2:6379")
      yield* late.closed
    }).pipe(Effect.provide(cluster)))
})

describe("A subscription", () => {
  it("a subscription receives the messages that match its channel or pattern", () => {
    const subscriptions = new Subscriptions()
    subscriptions.subscribe("SUBSCRIBE", ["+switch-master"])
    subscriptions.subscribe("PSUBSCRIBE", ["switch-master", "[-+]sdown", "+s*", "-sdown", "+slave"])
    const matched = (channel: string) => subscriptions.messagesFor(channel, "").messages.map(([, name]) => name)
    assert.deepStrictEqual(matched("+switch-master"), ["+switch-master", "+s*"])
    assert.deepStrictEqual(matched("+sdown"), ["[-+]sdown", "+s*"])
  })

  it("a connection has at most 32 subscriptions, and a command beyond the limit adds none", () => {
    const subscriptions = new Subscriptions()
    subscriptions.subscribe("SUBSCRIBE", Array.from({ length: 31 }, (_, at) => `+event${at}`))
    assert.throws(() => subscriptions.subscribe("PSUBSCRIBE", ["+a", "+b"]))
    subscriptions.subscribe("SUBSCRIBE", ["+event0", "+c", "+c"])
    assert.strictEqual(subscriptions.count, 32)
  })

  it.effect("SUBSCRIBE accepts only sentinel channels, and restricts a RESP2 connection as Redis does", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect()
      assert.match(String(yield* ask("SUBSCRIBE +slave released")), /^-ERR unknown command 'SUBSCRIBE'/)
      assert.deepStrictEqual(yield* ask("SUBSCRIBE +switch-master"), ["subscribe", "+switch-master", 1])
      assert.deepStrictEqual(yield* ask("PING"), ["pong", ""])
      assert.match(String(yield* ask("GET a")), /^-ERR only/)
      assert.deepStrictEqual(yield* ask("UNSUBSCRIBE"), ["unsubscribe", "+switch-master", 0])
      assert.isNull(yield* ask("GET a"))
    }).pipe(Effect.provide(cluster)))
})

it("The slot of a key follows the Redis Cluster specification, including hash tags", () => {
  assert.deepStrictEqual(["123456789", "x{123456789}y{z}"].map(slotOf), [0x31c3, 0x31c3])
  assert.notStrictEqual(slotOf("{}{123456789}"), 0x31c3)
})
