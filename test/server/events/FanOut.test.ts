/** When a watcher gets a batch: a progress event every 15 idle seconds, and coalesced events under load. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import { LockName } from "../../../src/lock/Identifiers.ts"
import type { LockEvent } from "../../../src/lock/LockEvent.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import { eventsIn, makeEvents } from "../../../src/server/events/Events.ts"

const queued = (lock: string): LockEvent => ({
  kind: "queued",
  lock: LockName.make(lock),
  label: "ann",
  owner: "",
  mode: "exclusive",
  token: null,
  reason: null,
  millis: 0,
  queueLength: 1,
  wallMillis: 0
})

/** A watcher of `mine/` that has received its starting position, and its event log. */
const watching = Effect.fnUntraced(function*(after?: string, otherWatchers = 0) {
  const log = new EventLog(100, 9)
  const events = yield* makeEvents(log)
  /** The subsequent batches, one string each, with event IDs. */
  const batches: Array<string> = []
  const stream = yield* events.watch({ prefix: "mine/", ...(after !== undefined && { after }) })
  const consume = Stream.runForEach(
    stream,
    (batch) => Effect.sync(() => void batches.push(batch.events.map(({ event, id }) => `${id} ${event}`).join(", ")))
  )
  const fiber = yield* Effect.forkChild(consume, { startImmediately: true })
  const other = Effect.flatMap(events.watch({ prefix: "other/" }), Stream.runDrain)
  yield* Effect.replicateEffect(Effect.forkChild(other, { startImmediately: true }), otherWatchers)
  yield* TestClock.adjust(0)
  assert.deepStrictEqual(batches.splice(0), [`${after ?? "10.0"} at`])
  return {
    batches,
    fiber,
    events,
    log,
    apply: (index: number, ...events: ReadonlyArray<LockEvent>) => {
      log.add(index, events)
      log.wake()
    },
    stop: events.drain
  }
})

describe("An idle watcher", () => {
  it.effect("an idle watcher gets its position every 15 seconds, even while other locks change", () =>
    Effect.gen(function*() {
      const { apply, fiber, batches } = yield* watching()
      let index = 9
      const quarters = Effect.fnUntraced(function*(count: number, ...events: ReadonlyArray<LockEvent>) {
        for (let at = 0; at < count; at++) {
          yield* TestClock.adjust(250)
          apply(index += 1, ...events)
        }
      })
      yield* quarters(59)
      yield* TestClock.adjust(249)
      assert.deepStrictEqual(batches, [])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(batches.splice(0), ["69.0 at"])
      // Neither events of other locks nor value changes are delivered.
      yield* quarters(59, queued("other"), { ...queued("mine/a"), kind: "changed" })
      yield* TestClock.adjust(249)
      assert.deepStrictEqual(batches, [])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(batches.splice(0), ["128.0 at"])
      yield* Fiber.interrupt(fiber)
    }))

  it.effect("an idle watcher gets a matching event immediately, which restarts the idle timer", () =>
    Effect.gen(function*() {
      const { apply, fiber, batches } = yield* watching()
      yield* TestClock.adjust(10_000)
      apply(10, queued("other"), queued("mine/a"))
      yield* TestClock.adjust(14_999)
      assert.deepStrictEqual(batches.splice(0), ["10.2 queued"])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(batches.splice(0), ["11.0 at"])
      yield* Fiber.interrupt(fiber)
    }))

  it.effect("an idle watcher gets a final `cut-off` event when the node stops", () =>
    Effect.gen(function*() {
      const { apply, fiber, stop, batches } = yield* watching()
      apply(10, queued("other"))
      yield* TestClock.adjust(1)
      yield* stop
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(batches, ["11.0 cut-off"])
      yield* Fiber.join(fiber)
    }))
})

describe("A busy watcher", () => {
  for (const [watchers, millis] of [[1, 1], [20, 20], [100, 50]] as const) {
    it.effect(`one of ${watchers} watchers gets an event at once, and those of the next ${millis} ms together`, () =>
      Effect.gen(function*() {
        const { apply, batches } = yield* watching(undefined, watchers - 1)
        const finishRound = Effect.replicateEffect(Effect.yieldNow, watchers)
        yield* TestClock.adjust(1000)
        apply(10, queued("mine/a"))
        yield* Effect.andThen(TestClock.adjust(0), finishRound)
        assert.deepStrictEqual(batches.splice(0), ["10.1 queued"])
        // The pause does not grow from one round to the next.
        for (const index of [11, 13]) {
          apply(index, queued("mine/b"))
          yield* TestClock.adjust(millis - 1)
          apply(index + 1, queued("mine/c"))
          assert.deepStrictEqual(batches, [])
          yield* Effect.andThen(TestClock.adjust(1), finishRound)
          assert.deepStrictEqual(batches.splice(0), [`${index}.1 queued, ${index + 1}.1 queued`])
        }
      }))
  }

  it.effect("a watcher is not delayed by another watcher that is catching up", () =>
    Effect.gen(function*() {
      const { apply, events, batches } = yield* watching(undefined, 49)
      yield* TestClock.adjust(1000)
      apply(10, queued("mine/a"))
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(batches.splice(0), ["10.1 queued"])
      apply(11, queued("mine/b"))
      yield* Effect.forkChild(Stream.runDrain(yield* events.watch({ prefix: "", after: "10.0" })))
      yield* TestClock.adjust(49)
      assert.deepStrictEqual(batches, [])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(batches, ["11.1 queued"])
    }))

  it.effect("a watcher catches up on a backlog without any delay between batches", () =>
    Effect.gen(function*() {
      const log = new EventLog(5000, 0)
      // One read ends within an entry, and another has no event that the watcher has selected.
      const entries = [["a", 1], ["a", 1_100], ["b", 2_100], ["a", 0], ["a", 3]] as const
      const expected = entries.flatMap(([lock, length], at) =>
        lock === "a" ? Array.from({ length }, (_, n) => `${at + 1}.${n + 1}`) : []
      )
      for (const [at, [lock, length]] of entries.entries()) log.add(at + 1, Array.from({ length }, () => queued(lock)))
      const events = yield* makeEvents(log)
      const stream = yield* events.watch({ prefix: "a", after: "0.0" })
      const ids: Array<string> = []
      const consume = Stream.runForEach(
        eventsIn(stream),
        ({ event, id }) => Effect.sync(() => void (event === "queued" && ids.push(id)))
      )
      yield* Effect.forkChild(consume, { startImmediately: true })
      // The clock does not advance here.
      for (let turn = 0; turn < 50; turn++) {
        yield* Effect.yieldNow
      }
      assert.deepStrictEqual(ids, expected)
    }))
})

describe("A watcher that is ahead of this node", () => {
  it.effect("a watcher that is ahead of the node gets a gap event after 5 seconds", () =>
    Effect.gen(function*() {
      const { apply, batches } = yield* watching("20.1")
      apply(10, queued("mine/a"))
      yield* TestClock.adjust(4999)
      assert.deepStrictEqual(batches, [])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(batches.splice(0), ["11.0 gap"])
      apply(11, queued("mine/a"))
      yield* TestClock.adjust(50)
      assert.deepStrictEqual(batches, ["11.1 queued"])
    }))
})

describe("A watcher of a node whose state has diverged", () => {
  it.effect("current and new watchers are disconnected, and get no undelivered event", () =>
    Effect.gen(function*() {
      const { batches, events, fiber, log } = yield* watching()
      log.add(10, [queued("mine/a")])
      log.suspend()
      yield* TestClock.adjust(50)
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(batches, ["10.0 cut-off"])
      const later = yield* Stream.runCollect(eventsIn(yield* events.watch({ prefix: "", after: "10.0" })))
      assert.deepStrictEqual(later.map(({ event }) => event), ["cut-off"])
    }))
})
