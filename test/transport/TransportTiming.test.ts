/**
 * The transport's timeouts, on `TestClock`. Each test checks that nothing happens just before the deadline, and that
 * the timeout fires at it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, FiberSet, Latch, Random } from "effect"
import { TestClock } from "effect/testing"
import type { OpenWire, Wire } from "../../src/transport/ByteTransport.ts"
import { encodeFrame, Frame, smallBodyBytesMax } from "../../src/transport/Frame.ts"
import { timeoutsFor } from "../../src/transport/Timeouts.ts"
import { opening } from "./Bytes.ts"
import { dial } from "./FakePeer.ts"
import { link, makeFixture, n1, n2, tags } from "./Fixture.ts"
import { memoryHarness, pass } from "./MemoryHarness.ts"
import { helloOf, numbered, timeouts } from "./Node.ts"

/** Returns a function that reports whether the node has closed the connection. */
const watch = Effect.fnUntraced(function*(wire: Pick<Wire, "pull">) {
  const fiber = yield* Effect.forkChild(Effect.flip(Effect.forever(wire.pull)))
  return () => fiber.pollUnsafe() !== undefined
})

const preamble = opening
const keepAlive = encodeFrame(Frame.KeepAlive())

describe("timeoutsFor", () => {
  it.each([
    [100, { connectMillis: 1_000, handshakeMillis: 5_000, idleMillis: 1_000 }],
    [600, { connectMillis: 1_000, handshakeMillis: 5_000, idleMillis: 1_200 }],
    [20_000, { connectMillis: 20_000, handshakeMillis: 100_000, idleMillis: 40_000 }]
  ])("a maximum election timeout of %i ms gives %o", (electionMillisMax, expected) => {
    assert.deepStrictEqual(timeoutsFor(electionMillisMax), expected)
  })
})

describe("the handshake timeout", () => {
  it.effect("the handshake timeout closes a connection that sends nothing after five seconds, without a warning", () =>
    Effect.gen(function*() {
      const { logs, medium } = yield* makeFixture
      const isClosed = yield* watch(yield* dial(medium, n1))
      yield* pass("4999 millis")
      assert.isFalse(isClosed())
      yield* pass("1 millis")
      assert.isTrue(isClosed())
      assert.deepStrictEqual(logs.warnings(), [])
    }))

  it.effect("the handshake timeout is not extended by a handshake that arrives byte by byte", () =>
    Effect.gen(function*() {
      const { medium } = yield* makeFixture
      const wire = yield* dial(medium, n1)
      const isClosed = yield* watch(wire)
      const bytes = Buffer.concat([preamble, encodeFrame(Frame.Hello({ hello: helloOf(n2, "slow") }))])
      for (let at = 0; at < 100; at++) {
        wire.write(bytes.subarray(at, at + 1))
        yield* pass("49 millis")
        assert.isFalse(isClosed())
      }
      yield* pass("100 millis")
      assert.isTrue(isClosed())
    }))

  it.effect("the handshake timeout is not extended by a hello that is never followed by Ready", () =>
    Effect.gen(function*() {
      const { medium } = yield* makeFixture
      const wire = yield* dial(medium, n1)
      const isClosed = yield* watch(wire)
      wire.write(preamble)
      wire.write(encodeFrame(Frame.Hello({ hello: helloOf(n2, "unready") })))
      yield* pass("4999 millis")
      assert.isFalse(isClosed())
      yield* pass("1 millis")
      assert.isTrue(isClosed())
    }))
})

/** Records when a node dials n2 within `millis`, while `onDial` handles each connection. */
const dials = Effect.fnUntraced(function*<E>(millis: number, onDial: (wire: Wire) => Effect.Effect<unknown, E>) {
  const harness = yield* memoryHarness
  const run = yield* FiberSet.makeRuntime()
  const times: Array<number> = []
  const receive = Effect.fnUntraced(function*(opening: OpenWire) {
    times.push(yield* Clock.currentTimeMillis)
    yield* onDial(yield* opening)
  }, Effect.scoped)
  yield* harness.network.medium(n2).listen((opening) => run(Effect.ignore(receive(opening))))
  const node = yield* harness.open(n1)
  for (let now = 0; now < millis; now += 10) yield* TestClock.adjust("10 millis")
  return { node, times, pauses: times.slice(1).map((time, index) => time - times[index]!) }
})

describe("a peer that accepts connections but never responds", () => {
  it.effect("a peer that never responds is disconnected after five seconds and dialed again immediately", () =>
    Effect.gen(function*() {
      const { node, pauses } = yield* dials(16_000, () => Effect.never)
      assert.deepStrictEqual(pauses, [5000, 5000, 5000])
      assert.deepStrictEqual(yield* tags(node), [])
    }))
})

describe("the dial backoff", () => {
  it.effect("the dial backoff doubles from 20 to 500 ms, with jitter of up to half", () =>
    Effect.gen(function*() {
      const { pauses } = yield* Random.withSeed(dials(10_000, (wire) => Effect.sync(wire.destroy)), "pauses")
      const longest = [20, 40, 80, 160, 320, 500]
      for (const [index, pause] of pauses.entries()) {
        const limit = longest[index] ?? 500
        assert.isTrue(pause >= limit / 2 && pause <= limit, `${pause} of ${limit}`)
      }
      assert.isAbove(new Set(pauses.slice(5)).size, 5)
    }))

  it.effect("the dial backoff is reset by an established link", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      yield* pass("4 seconds")
      const { outbound } = yield* link(fixture)
      yield* pass("100 millis")
      outbound.close("closed")
      const redial = yield* Effect.forkChild(fixture.dialed)
      yield* pass("9 millis")
      assert.isUndefined(redial.pollUnsafe())
      yield* pass("11 millis")
      assert.isDefined(redial.pollUnsafe())
    }))

  it.effect("the dial backoff ends immediately when the peer dials in", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const node = yield* harness.open(n1)
      yield* pass("5 seconds")
      yield* harness.open(n2)
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(node), ["Connected"])
    }))
})

describe("a dial without a response", () => {
  it.effect("an unanswered dial times out, so the link recovers within a second after a partition heals", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      yield* harness.network.partition(n1, n2, { silent: true })
      const node = yield* harness.open(n1)
      yield* harness.open(n2)
      yield* pass("10 seconds")
      yield* harness.repair(n1, n2)
      yield* pass("1 seconds")
      assert.deepStrictEqual(yield* tags(node), ["Connected"])
    }))
})

describe("keep-alives", () => {
  it.effect("on an idle link, a node sends a keep-alive every 250 ms, and only on the connection that it dialed", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const connections = yield* link(fixture)
      const frames: Array<string> = []
      for (const direction of ["inbound", "outbound"] as const) {
        yield* Effect.forkChild(Effect.forever(Effect.tap(
          connections[direction].readFrame(smallBodyBytesMax),
          ({ _tag }) => Effect.sync(() => frames.push(`${direction} ${_tag}`))
        )))
      }
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(
        Effect.sleep(250),
        Effect.sync(() => connections.outbound.write(keepAlive))
      )))
      yield* pass("249 millis")
      assert.deepStrictEqual(frames, [])
      yield* pass("10 seconds")
      assert.deepStrictEqual([...new Set(frames)], ["inbound KeepAlive"])
      assert.closeTo(frames.length, 40, 1)
      assert.deepStrictEqual(yield* tags(fixture.node), [])
    }))

  it.effect("keep-alives are not sent while messages are being sent", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { inbound } = yield* link(fixture)
      const frames: Array<Frame["_tag"]> = []
      yield* Effect.forkChild(Effect.forever(Effect.tap(
        inbound.readFrame(smallBodyBytesMax),
        ({ _tag }) => Effect.sync(() => frames.push(_tag))
      )))
      for (let n = 0; n < 5; n++) {
        yield* fixture.node.offer(n2, [numbered(n)])
        yield* pass("125 millis")
      }
      assert.deepStrictEqual(frames, Array(5).fill("Messages"))
    }))

  it.effect("a link times out one second after the last keep-alive, and not earlier", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { inbound, outbound } = yield* link(fixture)
      for (let quarters = 0; quarters < 20; quarters++) {
        inbound.write(keepAlive)
        outbound.write(keepAlive)
        yield* pass("999 millis")
        assert.deepStrictEqual(yield* tags(fixture.node), [])
      }
      yield* pass("251 millis")
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
      const lost = fixture.logs.lines.find(({ message }) => message === "Lost the link to a peer")
      assert.strictEqual(lost?.annotations["reason"], "no data received within the keep-alive timeout")
    }))

  it.effect("a link does not time out while the receiver is blocked on a full inbox", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { inbound, outbound } = yield* link(fixture)
      const gate = yield* Latch.make()
      fixture.node.gate = gate.await
      outbound.write(encodeFrame(Frame.Messages({ messages: [numbered(1)] })))
      yield* Effect.forkScoped(inbound.keepAlive(timeouts.idleMillis))
      yield* pass("10 seconds")
      assert.deepStrictEqual(yield* tags(fixture.node), [])
      yield* gate.open
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(fixture.node), ["Received"])
    }))
})
