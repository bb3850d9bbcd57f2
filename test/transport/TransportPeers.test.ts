/**
 * The conditions for a link: the remote node is the one that was dialed, both sides share a protocol version and admit
 * each other, and there is one connection in each direction.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { NodeId } from "../../src/raft/Membership.ts"
import { Connection } from "../../src/transport/Connection.ts"
import { Frame, smallBodyBytesMax } from "../../src/transport/Frame.ts"
import { encodePreamble, type Versions } from "../../src/transport/Preamble.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"
import type { Hello, Refusal } from "../../src/transport/Transport.ts"
import { noKeys, opening } from "./Bytes.ts"
import { connectTo, dial } from "./FakePeer.ts"
import { endOfLink, expectUndisturbed, type Fixture, link, makeFixture, n1, n2, n3, tags } from "./Fixture.ts"
import { pass, until } from "./MemoryHarness.ts"
import { helloOf, numbered } from "./Node.ts"

const send = (connection: Connection, ...frames: ReadonlyArray<Frame>) => {
  for (const frame of frames) connection.send(frame)
}

const next = (connection: Connection) => until(connection.readFrame(smallBodyBytesMax))

/** Accepts a connection from the node, and runs the handshake up to the node's hello. */
const acceptUntilHello = Effect.fnUntraced(function*({ dialed }: Fixture) {
  const connection = yield* until(dialed)
  yield* until(connection.readPreamble())
  connection.write(opening)
  assert.deepStrictEqual(yield* next(connection), noKeys)
  assert.strictEqual((yield* next(connection))._tag, "Hello")
  return connection
})

/** Dials the node and sends a hello. */
const dialWithHello = Effect.fnUntraced(function*({ medium }: Fixture, hello: Hello) {
  const connection = yield* Connection.open(dial(medium, n1))
  connection.write(opening)
  send(connection, Frame.Hello({ hello }))
  yield* until(connection.readPreamble())
  assert.deepStrictEqual(yield* next(connection), noKeys)
  return connection
})

const expectRefusal = (frame: Frame, reason: Refusal["reason"], message: string): void => {
  assert.deepStrictEqual(frame, Frame.Refusal({ refusal: { reason, message } }))
}

describe("another node at the address of a peer", () => {
  it.effect("a different node at a peer's address is rejected with wrong-node and receives no messages", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connection = yield* acceptUntilHello(fixture)
      send(connection, Frame.Hello({ hello: helloOf(n3, "elsewhere") }))
      expectRefusal(yield* next(connection), "wrong-node", "n3 responded at the address of n2")
      assert.strictEqual(yield* endOfLink(connection), "closed")
      yield* fixture.node.offer(n2, [numbered(1)])
      assert.deepStrictEqual(fixture.logs.warnings(), ["Rejected a node: wrong-node"])
      yield* expectUndisturbed(fixture)
    }))
})

describe("a node that is not a peer", () => {
  it.effect("an unlisted node that announces no address is rejected, even if it passes the admission check", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connection = yield* dialWithHello(fixture, helloOf(NodeId.make("n9"), "unknown"))
      expectRefusal(yield* next(connection), "unknown-node", "n9 is not a peer of this node and sent no address")
      assert.strictEqual(yield* endOfLink(connection), "closed")
      yield* expectUndisturbed(fixture)
    }))

  it.effect("a rejected node receives the reason, and each distinct reason is logged once", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      fixture.node.admit = () => ({ reason: "wrong-cluster", message: "another cluster" })
      for (let times = 0; times < 3; times++) {
        const connection = yield* dialWithHello(fixture, helloOf(n2, "foreign"))
        expectRefusal(yield* next(connection), "wrong-cluster", "another cluster")
      }
      yield* pass(0)
      assert.deepStrictEqual(fixture.logs.warnings(), ["Rejected a node: wrong-cluster"])
      fixture.node.admit = () => ({ reason: "disk-replaced", message: "another disk" })
      const connection = yield* dialWithHello(fixture, helloOf(n2, "foreign"))
      expectRefusal(yield* next(connection), "disk-replaced", "another disk")
      yield* pass(0)
      assert.deepStrictEqual(fixture.logs.warnings().slice(1), ["Rejected a node: disk-replaced"])
    }))
})

describe("a peer that fails admission", () => {
  it.effect("the admission check also applies to connections that this node dialed", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      fixture.node.admit = () => ({ reason: "wrong-cluster", message: "another cluster" })
      const connection = yield* acceptUntilHello(fixture)
      send(connection, Frame.Hello({ hello: helloOf(n2, "foreign") }))
      expectRefusal(yield* next(connection), "wrong-cluster", "another cluster")
      assert.strictEqual(yield* endOfLink(connection), "closed")
      assert.deepStrictEqual(yield* tags(fixture.node), [])
    }))
})

describe("a rejection by a peer", () => {
  const disk: Refusal = { reason: "disk-replaced", message: "start with --rejoin" }

  it.effect("every rejected dial causes a Refused event, but only a changed rejection is logged again", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      for (const refusal of [disk, disk, { ...disk, message: "again" }]) {
        send(yield* acceptUntilHello(fixture), Frame.Refusal({ refusal }))
        const event = yield* until(Queue.take(fixture.node.events))
        assert.deepStrictEqual(event, { _tag: "Refused", peer: n2, refusal } as never)
      }
      assert.deepStrictEqual(fixture.logs.warnings(), Array(2).fill("A peer rejected this node: disk-replaced"))
      const details = fixture.logs.lines.map(({ annotations }) => annotations["detail"])
      assert.includeMembers(details, ["start with --rejoin", "again"])
    }))

  it.effect("a rejection by the dialing peer also causes a Refused event", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connection = yield* dialWithHello(fixture, helloOf(n2, "fake"))
      assert.strictEqual((yield* next(connection))._tag, "Hello")
      send(connection, Frame.Refusal({ refusal: disk }))
      const event = yield* until(Queue.take(fixture.node.events))
      assert.deepStrictEqual(event, { _tag: "Refused", peer: n2, refusal: disk } as never)
      yield* expectUndisturbed(fixture)
    }))
})

describe("a node with other protocol versions", () => {
  const newer: Versions = { oldest: 98, newest: 99 }

  it.effect("a dialer with no common protocol version is rejected, and both version ranges are logged", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connection = yield* Connection.open(dial(fixture.medium, n1))
      connection.write(encodePreamble(newer))
      assert.deepStrictEqual(yield* until(connection.readPreamble()), ourVersions)
      assert.strictEqual((yield* until(Effect.flip(connection.readPreamble()))).reason, "closed")
      assert.deepStrictEqual(fixture.logs.warnings(), ["Rejected a node: version"])
      const { annotations } = fixture.logs.lines.find(({ level }) => level === "WARN")!
      assert.match(String(annotations["detail"]), /^no common protocol version: .* Upgrade this node/)
      yield* expectUndisturbed(fixture)
    }))

  it.effect("dialing a peer with no common protocol version causes a Refused event", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connection = yield* until(fixture.dialed)
      yield* until(connection.readPreamble())
      connection.write(encodePreamble(newer))
      const event = yield* until(Queue.take(fixture.node.events))
      assert.strictEqual(event._tag === "Refused" && event.refusal.reason, "version")
    }))

  it.effect("the handshake proceeds if the two protocol version ranges overlap", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connection = yield* Connection.open(dial(fixture.medium, n1))
      connection.write(encodePreamble({ oldest: 1, newest: 99 }))
      yield* until(connection.readPreamble())
      send(connection, noKeys)
      send(connection, Frame.Hello({ hello: helloOf(n2, "newer") }))
      assert.deepStrictEqual(yield* next(connection), noKeys)
      assert.strictEqual((yield* next(connection))._tag, "Hello")
    }))
})

describe("a link", () => {
  it.effect("a link is established only after the peer sends Ready", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const inbound = yield* acceptUntilHello(fixture)
      send(inbound, Frame.Hello({ hello: helloOf(n2, "fake") }))
      assert.strictEqual((yield* next(inbound))._tag, "Ready")
      const outbound = yield* dialWithHello(fixture, helloOf(n2, "fake"))
      assert.strictEqual((yield* next(outbound))._tag, "Hello")
      yield* pass("100 millis")
      assert.deepStrictEqual(yield* tags(fixture.node), [])
      send(outbound, Frame.Ready(), Frame.Messages({ messages: [numbered(1)] }))
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(fixture.node), ["Connected", "Received"])
    }))

  it.effect("a link drops messages that arrive while only one direction is connected", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const outbound = yield* until(connectTo(fixture.medium, n2, n1))
      send(outbound, Frame.Messages({ messages: [numbered(1)] }))
      yield* pass("100 millis")
      assert.deepStrictEqual(yield* tags(fixture.node), [])
      const inbound = yield* acceptUntilHello(fixture)
      send(inbound, Frame.Hello({ hello: helloOf(n2, "fake") }))
      yield* pass(0)
      send(outbound, Frame.Messages({ messages: [numbered(2)] }))
      yield* pass(0)
      const [connected, received] = yield* Queue.clear(fixture.node.events)
      assert.strictEqual(connected?._tag, "Connected")
      assert.deepStrictEqual(received?._tag === "Received" && received.messages, [numbered(2)])
    }))

  it.effect("a link closes both connections when either one ends", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const first = yield* link(fixture)
      first.outbound.close("closed")
      assert.strictEqual(yield* endOfLink(first.inbound), "closed")
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
      const second = yield* link(fixture)
      second.inbound.close("closed")
      assert.strictEqual(yield* endOfLink(second.outbound), "closed")
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
    }))

  it.effect("a newer connection from a peer replaces the old one, whose later messages are dropped", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const old = yield* link(fixture)
      send(old.outbound, Frame.Messages({ messages: [numbered(1)] }))
      const outbound = yield* until(connectTo(fixture.medium, n2, n1))
      send(old.outbound, Frame.Messages({ messages: [numbered(2)] }))
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(fixture.node), ["Received", "Disconnected"])
      assert.strictEqual(yield* endOfLink(old.outbound), "closed")
      assert.strictEqual(yield* endOfLink(old.inbound), "closed")
      const inbound = yield* acceptUntilHello(fixture)
      send(inbound, Frame.Hello({ hello: helloOf(n2, "fake") }))
      send(outbound, Frame.Messages({ messages: [numbered(3)] }))
      yield* pass(0)
      assert.strictEqual((yield* tags(fixture.node)).filter((tag) => tag === "Connected").length, 1)
      yield* expectUndisturbed(fixture)
    }))
})

describe("100 idle connections in the handshake", () => {
  it.effect("100 idle connections do not lock out a peer, because the oldest connections are evicted", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const idle = yield* Effect.replicateEffect(dial(fixture.medium, n1), 100)
      const ends = yield* Effect.forEach(idle, ({ pull }) => Effect.forkChild(Effect.flip(pull)))
      yield* pass("10 millis")
      const open = ends.map((end) => end.pollUnsafe() === undefined)
      assert.deepStrictEqual(open, [...Array(36).fill(false), ...Array(64).fill(true)])
      yield* link(fixture)
      assert.isUndefined(ends[99]!.pollUnsafe())
    }))
})
