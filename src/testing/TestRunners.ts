/**
 * Runs programs on the test clock: to completion, or once for each point at which they can lose their lock.
 */
import { Effect, type Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { EngineOptions } from "../client/ClientOptions.ts"
import { TestClient } from "./TestClient.ts"
import { TestCluster } from "./TestCluster.ts"

const stepMillis = 50
const playMillisMax = 24 * 60 * 60 * 1_000

/**
 * Runs an effect and advances the test clock in small steps until the effect completes. Dies after one day of test
 * time.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { TestClock } from "effect/testing"
 * import { LockClient } from "holdfast"
 * import { play, TestCluster } from "holdfast/testing"
 *
 * const hours = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("report")(Effect.sleep("3 hours"))
 * })
 * await Effect.runPromise(play(hours).pipe(Effect.provide(TestCluster.layer()), Effect.provide(TestClock.layer())))
 * ```
 */
export const play = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  for (let millis = 0; fiber.pollUnsafe() === undefined; millis += stepMillis) {
    if (millis > playMillisMax) return yield* Effect.die(new Error("the effect did not end in one day of test time"))
    yield* TestClock.adjust(stepMillis)
  }
  return yield* Fiber.join(fiber)
})

const runsMax = 1_000

/**
 * Runs a program repeatedly, each time with a new cluster. The first run loses the lock at its first await, the second
 * run at its second, and so on, until a run completes without losing the lock. Returns the exit of each run; the last
 * one is the undisturbed run. Put your assertions in the program itself. Dies after 1,000 runs.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient } from "holdfast"
 * import { loseAtEveryAwait } from "holdfast/testing"
 *
 * const exits = loseAtEveryAwait("report", Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   yield* locks.withLock("report")(Effect.sleep("1 second"))
 * }))
 * ```
 */
export const loseAtEveryAwait = Effect.fnUntraced(function*<A, E, R>(
  name: string,
  program: Effect.Effect<A, E, R>,
  options: EngineOptions = {}
) {
  const exits: Array<Exit.Exit<A, E>> = []
  for (let nth = 1; nth <= runsMax; nth++) {
    const run = Effect.flatMap(TestClient, ({ loseAtAwait }) => loseAtAwait(name, nth)(program))
    const { exit, isLost } = yield* play(run.pipe(Effect.provide(TestCluster.layer(options)), Effect.scoped))
    exits.push(exit)
    if (!isLost) return exits as ReadonlyArray<Exit.Exit<A, E>>
  }
  return yield* Effect.die(new Error(`the program has more than ${runsMax} awaits under the lock ${name}`))
})
