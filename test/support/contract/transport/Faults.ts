/**
 * Network faults and recovery. `Connected` and `Disconnected` alternate, and no message from an old link arrives on a
 * new one.
 */
import { assert, type Vitest } from "@effect/vitest"
import { type Duration, Effect, Queue, Scope } from "effect"
import type { TransportEvent } from "../../../../src/transport/Transport.ts"
import { numbered } from "../../../transport/Node.ts"
import { collect, expectNext, expectSilence, linked, n1, n2, n3, type On, range } from "./Harness.ts"

export const faults = (test: Vitest.Tester<Scope.Scope>, on: On): void => {
  test(
    "a partition disconnects both nodes and drops messages, and they reconnect after it heals",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      yield* harness.partition(n1, n2)
      yield* expectNext(harness, a, "Disconnected")
      yield* expectNext(harness, b, "Disconnected")
      yield* a.offer(n2, [numbered(1)])
      yield* expectSilence(harness, a, "300 millis")
      yield* expectSilence(harness, b, 0)
      yield* harness.repair(n1, n2)
      yield* expectNext(harness, a, "Connected")
      yield* expectNext(harness, b, "Connected")
      yield* a.offer(n2, [numbered(2)])
      assert.deepStrictEqual(yield* collect(harness, b, 1), [2])
    }))
  )

  test(
    "an unresponsive peer connection times out, and is reestablished after the repair",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      yield* harness.hold(n1, n2)
      yield* harness.hold(n2, n1)
      yield* a.offer(n2, [numbered(1)])
      yield* expectSilence(harness, a, "600 millis")
      yield* expectSilence(harness, b, 0)
      for (const node of [a, b]) yield* expectNext(harness, node, "Disconnected")
      yield* harness.pass("800 millis")
      yield* harness.repair(n1, n2)
      yield* expectNext(harness, a, "Connected")
      yield* expectNext(harness, b, "Connected")
      yield* a.offer(n2, [numbered(2)])
      assert.deepStrictEqual(yield* collect(harness, b, 1), [2])
    }))
  )

  test.each([[n1, n2], [n2, n1]])(
    "a peer connection times out if only one direction is unresponsive: %s to %s",
    ([from, to]) =>
      on(Effect.fnUntraced(function*(harness) {
        const [a, b] = yield* linked(harness)
        yield* harness.hold(from!, to!)
        yield* harness.pass("2 seconds")
        yield* expectNext(harness, a, "Disconnected")
        yield* expectNext(harness, b, "Disconnected")
      }))()
  )

  test(
    "a peer connection survives an outage shorter than the timeout without losing messages",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      yield* harness.hold(n1, n2)
      yield* a.offer(n2, [numbered(1)])
      yield* expectSilence(harness, b, "500 millis")
      yield* harness.repair(n1, n2)
      assert.deepStrictEqual(yield* collect(harness, b, 1), [1])
      yield* expectSilence(harness, a, "700 millis")
    }))
  )

  test(
    "a partition between two nodes does not affect their connections to a third node",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      const c = yield* harness.open(n3)
      for (const node of [a, b, c, c]) yield* expectNext(harness, node, "Connected")
      yield* harness.partition(n1, n2)
      yield* expectNext(harness, a, "Disconnected")
      yield* expectNext(harness, b, "Disconnected")
      yield* a.offer(n3, [numbered(1)])
      yield* c.offer(n2, [numbered(2)])
      assert.deepStrictEqual(yield* collect(harness, c, 1), [1])
      assert.deepStrictEqual(yield* collect(harness, b, 1), [2])
      yield* expectSilence(harness, c, "500 millis")
    }))
  )

  test(
    "Connected and Disconnected alternate under repeated faults, with messages only in between",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      for (const round of range(12)) {
        yield* a.offer(n2, [numbered(round)])
        yield* b.offer(n1, [numbered(round)])
        yield* round % 3 === 2 ? harness.hold(n1, n2) : harness.partition(n1, n2)
        yield* harness.pass(["0 millis", "15 millis", "60 millis", "150 millis"][round % 4] as Duration.Input)
        yield* harness.repair(n1, n2)
        yield* harness.pass(["0 millis", "40 millis", "120 millis"][round % 3] as Duration.Input)
      }
      yield* harness.pass("1500 millis")
      for (const node of [a, b]) assertPaired(yield* Queue.clear(node.events))
    }))
  )
}

/** The link must be up before the first event and after the last. */
const assertPaired = (events: ReadonlyArray<TransportEvent>): void => {
  let isLinked = true
  for (const { _tag } of events) {
    assert.strictEqual(_tag === "Connected", !isLinked, events.map((event) => event._tag).join(" "))
    if (_tag !== "Received") isLinked = !isLinked
  }
  assert.isTrue(isLinked)
  // The exact number depends on the machine's load.
  assert.isAbove(events.filter(({ _tag }) => _tag === "Connected").length, 0)
}
