/**
 * The behavior of each send method when a peer is slow.
 */
import { assert, type Vitest } from "@effect/vitest"
import { Effect, Fiber, Latch, Scope } from "effect"
import { numbered } from "../../../transport/Node.ts"
import { collect, expectNext, expectSilence, linked, MiB, n1, n2, n3, type On, range } from "./Harness.ts"

export const congestion = (test: Vitest.Tester<Scope.Scope>, on: On): void => {
  test(
    "offer drops messages beyond a slow peer's backlog limit, and keeps all connections open",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      const c = yield* harness.open(n3)
      for (const node of [a, b, c, c]) yield* expectNext(harness, node, "Connected")
      const gate = yield* Latch.make()
      b.gate = gate.await
      for (const n of range(400)) {
        yield* a.offer(n2, [numbered(n, MiB / 8)])
        if (n % 100 === 0) yield* a.offer(n3, [numbered(n)])
      }
      assert.deepStrictEqual(yield* collect(harness, c, 4), [0, 100, 200, 300])
      yield* expectSilence(harness, a, "1500 millis")
      yield* gate.open
      yield* harness.pass("300 millis")
      yield* a.offer(n2, [numbered(1000)])
      const numbers: Array<number> = []
      while (numbers.at(-1) !== 1000) numbers.push(...yield* collect(harness, b, 1))
      // The backlog holds 8 MiB, and the kernel may buffer more.
      assert.isAtLeast(numbers.length, 64)
      assert.isBelow(numbers.length, 300)
      assert.deepStrictEqual(numbers, numbers.toSorted((x, y) => x - y))
    }))
  )

  test(
    "send waits for a slow peer and loses no message",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      const gate = yield* Latch.make()
      b.gate = gate.await
      let sent = 0
      const sender = Effect.forEach(
        range(150),
        (n) => Effect.tap(a.send(n2, [numbered(n, MiB / 4)]), () => Effect.sync(() => sent++)),
        { discard: true }
      )
      yield* Effect.forkScoped(sender)
      yield* harness.pass("300 millis")
      assert.isBelow(sent, 150)
      yield* gate.open
      assert.deepStrictEqual(yield* collect(harness, b, 150), range(150))
      assert.strictEqual(sent, 150)
    }))
  )

  test(
    "write does not wait, and returns the slow peers that it skipped",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      const gate = yield* Latch.make()
      b.gate = gate.await
      // There is no link to n3: messages to it are dropped, and do not delay others.
      const left = range(150).map((n) => a.write([n2, n3], [numbered(n, MiB / 4)]))
      assert.deepStrictEqual([left[0], left[149]], [[], [n2]])
      const written = range(150).filter((n) => left[n]?.length === 0)
      yield* gate.open
      assert.deepStrictEqual(yield* collect(harness, b, written.length), written)
      yield* a.send(n2, [numbered(150)])
      assert.deepStrictEqual(yield* collect(harness, b, 1), [150])
    }))
  )

  test(
    "a blocked send returns when the peer connection ends",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      b.gate = Effect.never
      const sender = yield* Effect.forkScoped(
        Effect.forEach(range(200), (n) => a.send(n2, [numbered(n, MiB / 4)]), { discard: true })
      )
      yield* harness.pass("300 millis")
      assert.isUndefined(sender.pollUnsafe())
      yield* harness.partition(n1, n2)
      yield* harness.until(Fiber.join(sender))
      yield* expectNext(harness, a, "Disconnected")
    }))
  )
}
