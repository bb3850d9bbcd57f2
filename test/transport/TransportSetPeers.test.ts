/**
 * Peers can be added and removed at any point of a handshake. A removed peer causes exactly the expected events, and
 * leaks no connection or fiber.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Metric, Queue, Random } from "effect"
import { NodeId } from "../../src/raft/Membership.ts"
import { Connection } from "../../src/transport/Connection.ts"
import { Frame, smallBodyBytesMax } from "../../src/transport/Frame.ts"
import { encodePreamble } from "../../src/transport/Preamble.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"
import type { TransportEvent } from "../../src/transport/Transport.ts"
import { noKeys } from "./Bytes.ts"
import { connectTo, dial, listenFor } from "./FakePeer.ts"
import { endOfLink, makeFixture, n1, n2, n3, tags } from "./Fixture.ts"
import { type MemoryHarness, memoryHarness, pass, until } from "./MemoryHarness.ts"
import { helloOf, type TestNode } from "./Node.ts"

const unknownNode = { reason: "unknown-node", message: "no longer a member" } as const

const listPeers = (harness: MemoryHarness, node: TestNode, ...peers: ReadonlyArray<NodeId>) =>
  node.setPeers(new Map(peers.map((peer) => [peer, harness.address(node.id, peer)])))

/** Counts the running fibers that an effect has started. */
const counting = () => {
  let fibers = 0
  const metrics = { recordFiberStart: () => void fibers++, recordFiberEnd: () => void fibers-- }
  return {
    fibers: () => fibers,
    count: <A, E, R>(effect: Effect.Effect<A, E, R>) =>
      Effect.provideService(effect, Metric.FiberRuntimeMetrics, metrics)
  }
}

/**
 * Asserts that `Connected` and `Disconnected` alternate and enclose all messages. Returns whether the link is up at the
 * end.
 */
const expectPaired = (events: ReadonlyArray<TransportEvent>, peer: NodeId): boolean => {
  let isLinked = false
  for (const { _tag } of events.filter((event) => event.peer === peer)) {
    if (_tag === "Refused") continue
    assert.strictEqual(_tag === "Connected", !isLinked, events.map((event) => event._tag).join(" "))
    if (_tag !== "Received") isLinked = !isLinked
  }
  return isLinked
}

describe("removed peers", () => {
  it.effect("300 changes to the peer list leak no fibers, whether the peers are connected or unreachable", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const counter = counting()
      const node = yield* counter.count(Effect.orDie(harness.open(n1, [])))
      const other = yield* harness.open(n2, [])
      yield* pass("1 second")
      const none = counter.fibers()
      yield* listPeers(harness, other, n1)
      yield* listPeers(harness, node, n2, n3)
      yield* pass("1 second")
      assert.isAbove(counter.fibers(), none)
      for (let times = 0; times < 300; times++) {
        yield* listPeers(harness, node, ...(yield* Random.shuffle([n2, n3])).slice(yield* Random.nextIntBetween(0, 2)))
        if (times % 7 === 0) yield* pass(yield* Random.nextIntBetween(0, 30))
      }
      yield* listPeers(harness, other)
      yield* listPeers(harness, node)
      yield* pass("2 seconds")
      assert.strictEqual(counter.fibers(), none)
      assert.isFalse(expectPaired(yield* Queue.clear(node.events), n2))
      assert.isFalse(expectPaired(yield* Queue.clear(other.events), n1))
    }).pipe(Random.withSeed("churn")))

  it.effect("Connected and Disconnected alternate when a peer is removed and re-added during a handshake", () =>
    Effect.gen(function*() {
      for (let moment = 0; moment <= 30; moment++) {
        const harness = yield* memoryHarness
        yield* harness.network.delay(n1, n2, "4 millis")
        const node = yield* harness.open(n1)
        yield* harness.open(n2)
        yield* pass(moment)
        node.admit = () => unknownNode
        yield* listPeers(harness, node)
        yield* pass("500 millis")
        const events = yield* Queue.clear(node.events)
        assert.isFalse(expectPaired(events, n2), `removed after ${moment} ms`)
        node.admit = () => null
        yield* listPeers(harness, node, n2)
        yield* pass("1 second")
        assert.isTrue(expectPaired(yield* Queue.clear(node.events), n2), `added again after ${moment} ms`)
      }
    }).pipe(Effect.scoped))
})

describe("a handshake that is in progress when its peer is removed", () => {
  it.effect("removing a peer during its handshake closes the connection and emits no event", () =>
    Effect.gen(function*() {
      const { harness, medium, node } = yield* makeFixture
      const connection = yield* Connection.open(dial(medium, n1))
      connection.write(encodePreamble(ourVersions))
      connection.send(noKeys)
      connection.send(Frame.Hello({ hello: helloOf(n2, "fake", "memory:1") }))
      yield* until(connection.readPreamble())
      assert.deepStrictEqual(yield* until(connection.readFrame(smallBodyBytesMax)), noKeys)
      assert.strictEqual((yield* until(connection.readFrame(smallBodyBytesMax)))._tag, "Hello")
      node.admit = ({ nodeId }) => nodeId === n2 ? unknownNode : null
      yield* listPeers(harness, node, n3)
      connection.send(Frame.Ready())
      assert.strictEqual(yield* endOfLink(connection), "closed")
      assert.deepStrictEqual(yield* tags(node), [])
    }))
})

describe("unlisted nodes", () => {
  const unlisted = Array.from({ length: 20 }, (_, n) => NodeId.make(`joiner${n}`))

  it.effect("at most 16 unlisted nodes are connected at a time, and a disconnect frees a slot", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const counter = counting()
      yield* counter.count(Effect.orDie(harness.open(n1, [])))
      yield* pass("1 second")
      const none = counter.fibers()
      for (const id of unlisted) yield* Effect.asVoid(listenFor(harness.network.medium(id), n1))
      const join = (id: NodeId) =>
        until(Effect.result(connectTo(harness.network.medium(id), id, n1, { raft: "memory:1" })))
      const joined = yield* Effect.forEach(unlisted, join)
      const inside = joined.flatMap((result) => result._tag === "Success" ? [result.success] : [])
      assert.lengthOf(inside, 16)
      yield* pass("500 millis")
      inside[0]!.close("closed")
      yield* pass(0)
      assert.strictEqual((yield* join(unlisted[19]!))._tag, "Success")
      assert.strictEqual((yield* join(unlisted[18]!))._tag, "Failure")
      // The fake peers send no keep-alives, so their connections time out.
      yield* pass("3 seconds")
      assert.strictEqual(counter.fibers(), none)
    }))

  it.effect("an unlisted node that has this node's own ID is rejected with wrong-node", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      yield* harness.open(n1, [])
      yield* Effect.asVoid(listenFor(harness.network.medium(n2), n1))
      const failure = yield* until(Effect.flip(connectTo(harness.network.medium(n2), n1, n1, { raft: "memory:1" })))
      assert.strictEqual(failure._tag === "HandshakeRejected" && failure.refusal.reason, "wrong-node")
    }))
})
