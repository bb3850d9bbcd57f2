/**
 * When a request is retried, on which node, and for how long.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Data, Duration, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { LockHeld, NoLeader, OutcomeUnknown, Overloaded } from "../../../src/api/Problems.ts"
import { makeFailover } from "../../../src/cli/requests/Failover.ts"
import type { ApiClient } from "../../../src/client/transport/HttpOperations.ts"

class FetchFailed extends Data.TaggedError("FetchFailed") {}

/** Each fake client is just its node's name. Nodes in `down` are unreachable. */
const failover = (down: ReadonlySet<string>) =>
  makeFailover(["a", "b", "c"], (addresses) => {
    const at = addresses.find((address) => !down.has(address))
    return at === undefined ? Effect.fail("nobody") : Effect.succeed({ at, client: at as unknown as ApiClient })
  })

const nameOf = (client: ApiClient) => String(client)

const fork = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.forkChild(effect, { startImmediately: true })

const passed = (seconds: number) => Effect.replicateEffect(TestClock.adjust(100), seconds * 10, { discard: true })

describe("Failover", () => {
  it.effect("a request moves to another node after a connection error or an unknown outcome", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      const attempts: Array<string> = []
      const responses: Record<string, Effect.Effect<string, FetchFailed | NoLeader | OutcomeUnknown>> = {
        a: Effect.fail(new FetchFailed()),
        b: Effect.succeed("done"),
        c: Effect.fail(new NoLeader({}))
      }
      const operation = (client: ApiClient) => {
        attempts.push(nameOf(client))
        return responses[nameOf(client)]!
      }
      const first = yield* fork(send(operation))
      yield* passed(1)
      assert.strictEqual(yield* Fiber.join(first), "done")
      responses["b"] = Effect.fail(new OutcomeUnknown({}))
      responses["a"] = Effect.succeed("done again")
      const second = yield* fork(send(operation))
      yield* passed(1)
      assert.strictEqual(yield* Fiber.join(second), "done again")
      assert.deepStrictEqual(attempts, ["a", "b", "b", "a"])
    }))

  it.effect("a request that fails with a definite error, such as LockHeld, is not retried", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      const held = new LockHeld({ holders: [], queueLength: 0, lockDelayLeftMs: 0 })
      assert.strictEqual(yield* Effect.flip(send(() => Effect.fail(held))), held)
    }))

  it.effect("retries stop after 15 seconds without a leader, or immediately if no node is reachable", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      const attempts = yield* fork(Effect.exit(send(() => Effect.fail(new NoLeader({})))))
      yield* passed(14)
      assert.isUndefined(attempts.pollUnsafe())
      yield* passed(2)
      assert.isTrue(Exit.isFailure(yield* Fiber.join(attempts)))
      assert.isTrue(Exit.isFailure(yield* Effect.exit(failover(new Set(["a", "b", "c"])))))
    }))

  it.effect("retries stop on time even if the wall clock runs backward", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      let millis = 0
      const clock = {
        ...yield* Clock.Clock,
        currentTimeMillis: Effect.sync(() => -millis),
        monotonicTimeNanos: Effect.sync(() => BigInt(Math.round(millis)) * 1_000_000n),
        sleep: (time: Duration.Duration) =>
          Effect.andThen(Effect.yieldNow, Effect.sync(() => millis += Duration.toMillis(time)))
      } as Clock.Clock
      const attempts = Effect.provideService(send(() => Effect.fail(new NoLeader({}))), Clock.Clock, clock)
      assert.instanceOf(yield* Effect.flip(attempts), NoLeader)
      assert.isBelow(millis, 16_000)
    }))

  it.effect("a request fails with OutcomeUnknown if an earlier attempt may have taken effect", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      let attempts = 0
      const operation = () =>
        Effect.suspend(() => Effect.fail((attempts += 1) === 2 ? new FetchFailed() : new NoLeader({})))
      const error = yield* fork(Effect.flip(send(operation)))
      yield* passed(16)
      assert.instanceOf(yield* Fiber.join(error), OutcomeUnknown)
      attempts = 0
      const full = Effect.suspend(() => Effect.fail((attempts += 1) === 1 ? new FetchFailed() : new Overloaded({})))
      const overloaded = yield* fork(Effect.flip(send(() => full)))
      yield* passed(1)
      assert.instanceOf(yield* Fiber.join(overloaded), OutcomeUnknown)
      assert.instanceOf(yield* Effect.flip(send(() => full)), Overloaded)
      const noLeader = yield* fork(Effect.flip(send(() => Effect.fail(new NoLeader({})))))
      yield* passed(16)
      assert.instanceOf(yield* Fiber.join(noLeader), NoLeader)
    }))

  it.effect("a blocking request moves to the next node once another request to its node times out", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set(["c"]))
      const operation = (client: ApiClient) => nameOf(client) === "a" ? Effect.never : Effect.succeed(nameOf(client))
      const waiting = yield* fork(send.waiting(operation))
      yield* passed(60)
      assert.isUndefined(waiting.pollUnsafe())
      const renewal = yield* fork(send(operation))
      yield* passed(4)
      assert.isUndefined(renewal.pollUnsafe())
      yield* passed(2)
      assert.strictEqual(yield* Fiber.join(renewal), "b")
      assert.strictEqual(yield* Fiber.join(waiting), "b")
    }))

  it.effect("a blocking request is resent every two minutes without canceling the earlier attempt", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      let attempts = 0
      let canceled = 0
      const waitThrice = (client: ApiClient) =>
        Effect.suspend(() => {
          attempts += 1
          // The node supersedes the earlier request when it receives the new one.
          if (attempts === 3) return Effect.succeed(nameOf(client))
          const superseded = Effect.andThen(Effect.sleep("121 seconds"), Effect.fail(new OutcomeUnknown({})))
          return Effect.onInterrupt(superseded, () => Effect.sync(() => void (canceled += 1)))
        })
      const waiting = yield* fork(send.waiting(waitThrice))
      yield* passed(119)
      assert.strictEqual(attempts, 1)
      yield* passed(2)
      assert.deepStrictEqual([attempts, canceled], [2, 0])
      yield* passed(118)
      assert.deepStrictEqual([attempts, canceled], [2, 0])
      yield* passed(2)
      assert.strictEqual(yield* Fiber.join(waiting), "a")
      assert.deepStrictEqual([attempts, canceled], [3, 1])
    }))

  it.effect("a blocking request stays open on the old node until the new node responds", () =>
    Effect.gen(function*() {
      const send = yield* failover(new Set())
      const canceled: Array<string> = []
      let granted: ((at: string) => void) | null = null
      const waitAt = (client: ApiClient) =>
        Effect.callback<string>((resume) => {
          const at = nameOf(client)
          granted = () => resume(Effect.succeed(at))
          return Effect.sync(() => void canceled.push(at))
        })
      const waiting = yield* fork(send.waiting(waitAt))
      yield* passed(1)
      yield* fork(send((client) => nameOf(client) === "b" ? Effect.succeed("b") : Effect.fail(new NoLeader({}))))
      yield* passed(1)
      assert.deepStrictEqual(canceled, [])
      granted!("b")
      assert.strictEqual(yield* Fiber.join(waiting), "b")
      assert.deepStrictEqual(canceled, ["a"])
      const givenUp = yield* fork(send.waiting(waitAt))
      yield* passed(1)
      yield* Fiber.interrupt(givenUp)
      assert.deepStrictEqual(canceled, ["a", "b"])
    }))
})
