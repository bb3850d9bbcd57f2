/**
 * An in-memory cluster for testing programs that use locks. It runs the real client and the real lock table on the test
 * clock and without a network, so a test controls exactly when a lock is lost.
 *
 * The cluster responds to every request immediately. Time passes only when the test advances the clock.
 */
import { Context, Effect, Layer, type Scope } from "effect"
import type { LockView } from "../api/LockEndpoints.ts"
import type { InvalidRequest } from "../api/Problems.ts"
import type { EngineOptions } from "../client/ClientOptions.ts"
import { fromEngine, LockClient } from "../client/LockClient.ts"
import { MemoryCluster } from "./MemoryCluster.ts"
import { make as makeTestClient, TestClient } from "./TestClient.ts"

/**
 * An in-memory cluster on the test clock, with a `LockClient` for the program and a `TestClient` for the test. Provide
 * the `TestClock` layer after the cluster layer, as in this example. If both layers are provided in one array, the
 * cluster uses the real clock.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { TestClock } from "effect/testing"
 * import { LockClient } from "holdfast"
 * import { TestCluster } from "holdfast/testing"
 *
 * const program = Effect.gen(function*() {
 *   const { client, look } = yield* TestCluster
 *   const { locks: others } = yield* client({ label: "another process" })
 *   yield* others.acquire("report")
 *   const error = yield* Effect.flip((yield* LockClient).tryAcquire("report"))
 *   console.log(error._tag, (yield* look("report")).holders.map(({ label }) => label))
 * })
 * await Effect.runPromise(
 *   program.pipe(Effect.scoped, Effect.provide(TestCluster.layer()), Effect.provide(TestClock.layer()))
 * )
 * ```
 */
export class TestCluster extends Context.Service<TestCluster, {
  /** Creates a `TestClient` that acts as another process. Its `LockClient` is in `locks`. It closes with the scope. */
  readonly client: (options?: EngineOptions) => Effect.Effect<TestClient["Service"], InvalidRequest, Scope.Scope>
  /** Reads the current state of a lock directly from the cluster. */
  readonly look: (name: string) => Effect.Effect<LockView>
}>()("holdfast/testing/TestCluster") {
  /** A new cluster with one client, provided as `LockClient` for the program and as `TestClient` for the test. */
  static readonly layer = (
    options: EngineOptions = {}
  ): Layer.Layer<TestCluster | TestClient | LockClient, InvalidRequest> =>
    Layer.fresh(
      Layer.effect(LockClient, Effect.map(TestClient, ({ locks }) => locks)).pipe(
        Layer.provideMerge(Layer.effect(TestClient, Effect.flatMap(TestCluster, ({ client }) => client(options)))),
        Layer.provideMerge(Layer.effect(TestCluster, make)),
        Layer.provide(MemoryCluster.layer)
      )
    )
}

const make = Effect.gen(function*() {
  const cluster = yield* MemoryCluster
  return TestCluster.of({
    look: cluster.get,
    client: Effect.fnUntraced(function*(options = {}) {
      const controls = cluster.addClient(options)
      const context = yield* Layer.build(Layer.fresh(Layer.provide(fromEngine, controls.engine)))
      return makeTestClient({ locks: Context.get(context, LockClient), ...controls })
    })
  })
})
