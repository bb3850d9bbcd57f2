/**
 * Runs the transport contract over the in-memory network, and tests the network's fault injection: its timing, its
 * ordering, and its determinism for a given seed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Queue, Random, Scope } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../src/raft/Membership.ts"
import type { TransportEvent } from "../../src/transport/Transport.ts"
import { transportContract } from "../support/contract/Transport.ts"
import * as PatientClock from "../support/PatientClock.ts"
import { type MemoryHarness, memoryHarness, memoryHarnessOf, pass, until } from "./MemoryHarness.ts"
import { numbered, type TestNode } from "./Node.ts"

const contract = (versions: Parameters<typeof transportContract>[3]["versions"]) =>
  transportContract("TransportMemory", it.effect, memoryHarnessOf, { concurrent: false, versions })

contract("the current versions")
contract("mixed with a later release")

const [n1, n2, n3] = [NodeId.make("n1"), NodeId.make("n2"), NodeId.make("n3")]

/** Opens nodes, and clears their `Connected` events. */
const linked = Effect.fnUntraced(function*(harness: MemoryHarness, ids: ReadonlyArray<NodeId>) {
  const nodes: Array<TestNode> = []
  for (const id of ids) nodes.push(yield* harness.open(id))
  yield* pass("100 millis")
  for (const { events } of nodes) {
    const known = yield* Queue.clear(events)
    assert.strictEqual(known.filter(({ _tag }) => _tag === "Connected").length, ids.length - 1)
  }
  return nodes
})

const tags = (node: TestNode) => Effect.map(Queue.clear(node.events), (events) => events.map(({ _tag }) => _tag))

const numbers = (events: ReadonlyArray<TransportEvent>) =>
  events.flatMap((event) =>
    event._tag === "Received"
      ? event.messages.map((message) => message._tag === "Propose" ? Number(message.request) : NaN)
      : []
  )

describe("Network.hold", () => {
  it.effect("hold suspends delivery in one direction, and release delivers the held messages in order", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const [a, b] = yield* linked(harness, [n1, n2])
      yield* harness.network.hold(n1, n2)
      for (const n of [1, 2, 3]) yield* a!.offer(n2, [numbered(n)])
      yield* b!.offer(n1, [numbered(9)])
      yield* pass("300 millis")
      assert.deepStrictEqual(yield* tags(b!), [])
      assert.deepStrictEqual(numbers(yield* Queue.clear(a!.events)), [9])
      yield* harness.network.release(n1, n2)
      yield* pass(0)
      assert.deepStrictEqual(numbers(yield* Queue.clear(b!.events)), [1, 2, 3])
    }))
})

describe("Network.delay", () => {
  it.effect("a delayed link delivers each message after the delay, and not earlier", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const [a, b] = yield* linked(harness, [n1, n2])
      yield* harness.network.delay(n1, n2, "40 millis")
      yield* a!.offer(n2, [numbered(1)])
      yield* pass("10 millis")
      yield* a!.offer(n2, [numbered(2)])
      yield* pass("29 millis")
      assert.deepStrictEqual(yield* tags(b!), [])
      yield* pass("1 millis")
      assert.deepStrictEqual(numbers(yield* Queue.clear(b!.events)), [1])
      yield* pass("9 millis")
      assert.deepStrictEqual(yield* tags(b!), [])
      yield* pass("1 millis")
      assert.deepStrictEqual(numbers(yield* Queue.clear(b!.events)), [2])
    }))

  it.effect("a delayed link preserves the order of messages when the delay is reduced", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const [a, b] = yield* linked(harness, [n1, n2])
      yield* harness.network.delay(n1, n2, "40 millis")
      yield* a!.offer(n2, [numbered(1)])
      yield* harness.network.delay(n1, n2, 0)
      yield* a!.offer(n2, [numbered(2)])
      yield* pass("39 millis")
      assert.deepStrictEqual(yield* tags(b!), [])
      yield* pass("1 millis")
      assert.deepStrictEqual(numbers(yield* Queue.clear(b!.events)), [1, 2])
    }))

  it.effect("a link's delay also applies to the round trips of the handshake", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      yield* harness.network.delay(n1, n2, "30 millis")
      const a = yield* harness.open(n1)
      yield* harness.open(n2)
      yield* pass("149 millis")
      assert.deepStrictEqual(yield* tags(a), [])
      yield* until(Queue.take(a.events))
    }))
})

describe("Network.crash", () => {
  it.effect("crash disconnects a node's peers immediately, and the node can reconnect after a restart", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const scope = yield* Scope.make()
      const b = yield* Scope.provide(harness.open(n2), scope)
      const a = yield* harness.open(n1)
      yield* pass("100 millis")
      assert.deepStrictEqual([yield* tags(a), yield* tags(b)], [["Connected"], ["Connected"]])
      yield* harness.network.crash(n2)
      yield* b.offer(n1, [numbered(1)])
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(a), ["Disconnected"])
      assert.deepStrictEqual(yield* tags(b), [])
      yield* Scope.close(scope, Exit.void)
      yield* pass("5 seconds")
      assert.deepStrictEqual(yield* tags(a), [])
      yield* harness.open(n2)
      yield* pass("600 millis")
      assert.deepStrictEqual(yield* tags(a), ["Connected"])
    }))
})

describe("Network.isolate", () => {
  it.effect("isolate immediately breaks all links of one node, and no others", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const [a, b, c] = yield* linked(harness, [n1, n2, n3])
      yield* harness.network.isolate(n1)
      yield* b!.offer(n3, [numbered(1)])
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(a!), ["Disconnected", "Disconnected"])
      assert.deepStrictEqual(yield* tags(b!), ["Disconnected"])
      assert.deepStrictEqual(yield* tags(c!), ["Disconnected", "Received"])
      yield* pass("5 seconds")
      assert.deepStrictEqual(yield* tags(a!), [])
      yield* harness.repair(n1, n3)
      yield* pass("500 millis")
      assert.deepStrictEqual([yield* tags(a!), yield* tags(b!), yield* tags(c!)], [["Connected"], [], ["Connected"]])
    }))

  it.effect("a silent isolation is detected only by the keep-alive timeout, within 1.25 seconds", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const [a, b] = yield* linked(harness, [n1, n2])
      yield* harness.network.isolate(n1, { silent: true })
      // The last keep-alive arrived up to 250 ms ago.
      yield* pass("749 millis")
      assert.deepStrictEqual([yield* tags(a!), yield* tags(b!)], [[], []])
      yield* pass("501 millis")
      assert.deepStrictEqual([yield* tags(a!), yield* tags(b!)], [["Disconnected"], ["Disconnected"]])
    }))
})

describe("many senders blocked on a slow peer", () => {
  it.effect("senders blocked on a slow peer resume one at a time as capacity frees up", () =>
    Effect.gen(function*() {
      const harness = yield* memoryHarness
      const [a, b] = yield* linked(harness, [n1, n2])
      const turns = yield* Queue.unbounded<void>()
      b!.gate = Queue.take(turns)
      let sent = 0
      const sending = Effect.tap(a!.send(n2, [numbered(1, 200 * 1024)]), () => Effect.sync(() => sent++))
      for (let senders = 0; senders < 20; senders++) yield* Effect.forkChild(sending)
      yield* pass("100 millis")
      const before = sent
      assert.isBelow(before, 5)
      for (let freed = 1; freed <= 5; freed++) {
        yield* Queue.offer(turns, undefined)
        yield* pass("100 millis")
        assert.strictEqual(sent, before + freed)
      }
    }))
})

describe("the in-memory network", () => {
  /** The timed events of three nodes during 30 seconds of random faults. */
  const trace = Effect.gen(function*() {
    const harness = yield* memoryHarness
    const nodes = [yield* harness.open(n1), yield* harness.open(n2), yield* harness.open(n3)]
    const trace: Array<string> = []
    for (let millis = 0; millis < 30_000; millis += 50) {
      const [from, to] = yield* Random.shuffle([n1, n2, n3])
      const fault = yield* Random.nextIntBetween(0, 100)
      if (fault < 4) yield* harness.partition(from!, to!)
      else if (fault < 6) yield* harness.hold(from!, to!)
      else if (fault < 10) yield* harness.network.delay(from!, to!, fault)
      else if (fault < 30) yield* harness.repair(from!, to!)
      yield* nodes[0]!.offer(n2, [numbered(millis)])
      yield* nodes[2]!.send(n1, [numbered(millis)]).pipe(Effect.forkScoped)
      yield* TestClock.adjust("50 millis")
      for (const { events, id } of nodes) {
        for (const event of yield* Queue.clear(events)) trace.push(`${millis} ${id} ${event.peer} ${event._tag}`)
      }
    }
    return trace
  }).pipe(Effect.scoped)

  it.effect("the in-memory network produces the same events for the same seed, and others for another seed", () =>
    Effect.gen(function*() {
      const first = yield* Effect.provide(Random.withSeed(trace, 1), PatientClock.layer())
      const again = yield* Effect.provide(Random.withSeed(trace, 1), PatientClock.layer())
      const other = yield* Effect.provide(Random.withSeed(trace, 2), PatientClock.layer())
      assert.isAbove(first.filter((line) => line.endsWith("Disconnected")).length, 10)
      assert.deepStrictEqual(again, first)
      assert.notDeepEqual(other, first)
    }))
})
