/**
 * The workers of `holdfast bench`, with clients whose acquires complete only when the test decides.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { run } from "../../../src/cli/bench/Load.ts"
import type { Client } from "../../../src/client/engine/Client.ts"

/** Starts a one-second run with one worker per client. `grants` has a function for each pending acquire. */
const start = Effect.fnUntraced(function*(clients: number) {
  const grants: Array<() => void> = []
  const lock = { release: (done: () => void) => done() }
  const begin = (_: unknown, { granted }: { readonly granted: (held: typeof lock) => void }) =>
    grants.push(() => granted(lock))
  const client = { ttlMillis: 10_000, begin } as unknown as Client["Service"]
  const load = run(Array.from({ length: clients }, () => client), { workers: clients, seconds: 1, lockOf: String })
  const fiber = yield* Effect.forkChild(load, { startImmediately: true })
  return { fiber, grants }
})

describe("The benchmark's load", () => {
  it.effect("the latencies include an acquire that is granted after the measurement has ended", () =>
    Effect.gen(function*() {
      const { fiber, grants } = yield* start(1)
      yield* TestClock.adjust("3 seconds")
      grants.shift()!()
      const { acquires, cycles } = yield* Fiber.join(fiber)
      assert.strictEqual(cycles, 0)
      assert.strictEqual(acquires.count, 1)
    }))

  it.effect("at most 16 clients connect at once", () =>
    Effect.map(start(100), ({ grants }) => assert.lengthOf(grants, 16)))
})
