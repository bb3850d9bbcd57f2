/** How many transactions of the mutex recipe a node has in progress at once. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { TestClock } from "effect/testing"
import { Budget } from "../../../src/limiters/Budget.ts"
import type { Staleness } from "../../../src/node/Freshness.ts"
import { makeBackend } from "../../../src/ports/etcd/Backend.ts"
import { toKeyTxn } from "../../../src/ports/etcd/KvRequestTranslation.ts"
import { withScanLimits } from "../../../src/ports/etcd/ScanLimits.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { enqueueRequest } from "./support/Mutex.ts"

const setUp = Effect.gen(function*() {
  const { context, lease, txn } = yield* memoryPort
  const request = toKeyTxn(context, client, enqueueRequest("job", yield* lease))
  const committed = yield* Latch.make()
  let inProgress = 0
  const evaluation = Effect.acquireUseRelease(
    Effect.sync(() => inProgress++),
    () => committed.await,
    () => Effect.sync(() => inProgress--)
  )
  const count = Effect.map(Effect.replicateEffect(TestClock.adjust(1), 5), () => inProgress)
  return {
    enqueue: (lock: string) => Effect.flatMap(lease, (id) => txn(enqueueRequest(lock, id))),
    /** Starts 300 transactions on the lock `job`, and returns how many are admitted. */
    burst: (staleness: Staleness | null = null) => {
      const node = { ...context.node, freshness: { ...context.node.freshness, staleness } }
      // A backend with its own limits, so that `enqueue` does not wait for the burst.
      const start = Effect.forkChild(withScanLimits(makeBackend({ ...context, node }), client, request, evaluation))
      return Effect.andThen(Effect.replicateEffect(start, 300), count)
    },
    /** Completes the admitted transactions, and returns how many are admitted next. */
    commit: Effect.andThen(committed.release, count)
  }
})

describe("The scan limits of the etcd port", () => {
  it.effect("a burst on a short queue is admitted 128 at a time, and 16 at a time once the queue is long", () =>
    Effect.gen(function*() {
      const { burst, commit, enqueue } = yield* setUp
      yield* Effect.replicateEffect(enqueue("job"), 100)
      assert.strictEqual(yield* burst(), 128)
      yield* Effect.replicateEffect(enqueue("job"), 50)
      assert.strictEqual(yield* commit, 16)
    }).pipe(Effect.provide(memoryCluster)))

  it.effect("a burst on a free lock whose prefix covers many locks is admitted 16 at a time", () =>
    Effect.gen(function*() {
      const { burst, enqueue } = yield* setUp
      for (let at = 0; at < 30; at++) yield* enqueue(`job/${at}`)
      assert.strictEqual(yield* burst(), 16)
    }).pipe(Effect.provide(memoryCluster)))

  it.effect("the transactions of a quiet connection pass the burst of another", () =>
    Effect.gen(function*() {
      const { context, lease } = yield* memoryPort
      const request = toKeyTxn(context, client, enqueueRequest("job", yield* lease))
      const onNewConnection = (evaluation: Effect.Effect<void>) =>
        withScanLimits(context, { ...client, soleScan: new Budget(1) }, request, evaluation)
      yield* Effect.replicateEffect(Effect.forkChild(onNewConnection(Effect.never), { startImmediately: true }), 300)
      const quiet = yield* Effect.forkChild(Effect.replicateEffect(onNewConnection(Effect.void), 3))
      yield* TestClock.adjust(1)
      assert.isDefined(quiet.pollUnsafe())
    }).pipe(Effect.provide(memoryCluster)))

  it.effect("a burst at a node that is behind is admitted 16 at a time", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* (yield* setUp).burst("behind"), 16)
    }).pipe(Effect.provide(memoryCluster)))
})
