/**
 * Workers of the Effect client on an in-memory cluster, in virtual time. Each has its own client, with a TTL of 10 s.
 */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Logger, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { TestCluster } from "../../../src/testing/TestCluster.ts"

/** Work that fails or ends instead of running until it is interrupted. */
export type Behavior = (partition: number) => Effect.Effect<unknown, string>

export class VirtualFleet {
  /** The worker of each partition whose work is running. */
  readonly running = new Map<number, string>()
  /** Every start of a partition's work. */
  readonly starts: Array<{ readonly partition: number; readonly worker: string; readonly at: number }> = []
  readonly overlaps: Array<string> = []
  readonly warnings: Array<string> = []
  readonly #count: number

  constructor(count: number) {
    this.#count = count
  }

  /** The sizes of these workers' running shares. */
  shares(...workers: ReadonlyArray<string>): Array<number> {
    return workers.map((worker) => this.partitionsOf(worker).length)
  }

  partitionsOf(worker: string): Array<number> {
    return [...this.running].filter(([, owner]) => owner === worker).map(([partition]) => partition)
  }

  launch(worker: string, behavior: Behavior = () => Effect.never, count = this.#count) {
    return Effect.gen({ self: this }, function*() {
      const client = yield* (yield* TestCluster).client({ label: worker, ttl: "10 seconds" })
      const forget = (partition: number) => this.running.get(partition) === worker && this.running.delete(partition)
      const work = (partition: number) =>
        Effect.clockWith((clock) => {
          if (this.running.has(partition)) this.overlaps.push(`${partition}: ${this.running.get(partition)}, ${worker}`)
          this.running.set(partition, worker)
          this.starts.push({ partition, worker, at: clock.currentTimeMillisUnsafe() })
          return Effect.ensuring(behavior(partition), Effect.sync(() => forget(partition)))
        })
      const logger = Logger.make(({ message }) => void this.warnings.push(`${worker}: ${message}`))
      const call = client.locks.partitions!("orders", count)(work).pipe(Effect.provide(Logger.layer([logger])))
      const fiber = yield* Effect.forkDetach(call)
      const stop = Effect.andThen(Effect.sync(() => fiber.interruptUnsafe()), pass(0))
      yield* Effect.addFinalizer(() => Effect.andThen(client.reconnect, stop))
      yield* pass(0)
      // The cluster never learns that the worker has stopped.
      const crash = Effect.andThen(client.disconnect, stop)
      return { client, crash, stop, hasEnded: () => fiber.pollUnsafe() !== undefined, result: Fiber.join(fiber) }
    })
  }
}

/** Advances the clock in steps, and lets the clients and the cluster become idle after each. */
export const pass = Effect.fnUntraced(function*(millis: number, stepMillis = 250) {
  const idle = Effect.replicateEffect(Effect.yieldNow, 60, { discard: true })
  yield* idle
  for (let left = millis; left > 0; left -= stepMillis) {
    yield* Effect.andThen(TestClock.adjust(Math.min(left, stepMillis)), idle)
  }
})

/** Runs a test with a fleet, and fails if a partition ever had two workers. */
export const withFleet = <E>(
  count: number,
  test: (fleet: VirtualFleet) => Effect.Effect<void, E, TestCluster | Scope.Scope>
) =>
  Effect.gen(function*() {
    const fleet = new VirtualFleet(count)
    yield* Effect.scoped(test(fleet))
    assert.deepStrictEqual(fleet.overlaps, [])
  }).pipe(Effect.provide([TestCluster.layer(), Logger.layer([])]))
