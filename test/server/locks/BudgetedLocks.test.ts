/** Which requests a node rejects while its memory for clients is full. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { ClientMemory, CurrentClientMemory } from "../../../src/net/ClientMemory.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import * as BudgetedLocks from "../../../src/server/locks/BudgetedLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import type { SessionOperation } from "../../../src/server/locks/SessionOperations.ts"
import { clusterTest, during, makeCluster, pass } from "../../scenarios/cluster/Cluster.ts"

const acquire = (owner: string, waitMs: number, value = "") =>
  ({ _tag: "Acquire", lock: "a", owner, waitMs, value }) as const

it.effect("a read that a stream has admitted is not rejected when it starts, although it filled the budget", () =>
  Effect.gen(function*() {
    const memory = new ClientMemory(1_000)
    const budgetRead = yield* Effect.provideService(BudgetedLocks.makeBudgetRead, CurrentClientMemory, memory)
    assert.isTrue(yield* budgetRead(budgetRead(Effect.sync(() => memory.isFull))))
    assert.strictEqual(memory.usedBytes, 0)
  }))

clusterTest(
  "waiters that fill the budget cause the rejection of new work only, and free it when they end",
  function*() {
    const cluster = yield* makeCluster(1)
    const memory = new ClientMemory(12_000)
    const inner = Layer.succeed(Locks, cluster.at(yield* cluster.elect).locks)
    const layer = Layer.provide(BudgetedLocks.layer, [inner, Layer.succeed(CurrentClientMemory, memory)])
    const locks = Context.get(yield* Layer.build(layer), Locks)
    const open = locks.openSession({ ttlMs: 60_000, label: "" })
    const session = locks.sessionOf((yield* during(open)).session, noCredentials)
    const run = (operation: SessionOperation) =>
      Effect.match(locks.execute(operation, session), { onSuccess: ({ _tag }) => _tag, onFailure: ({ _tag }) => _tag })
    yield* during(run(acquire("holder", 0)))
    const waiters = []
    for (const [owner, length] of [["a", 0], ["b", 4_000], ["c", 4_000]] as const) {
      waiters.push(yield* Effect.forkChild(run(acquire(owner, 60_000, "v".repeat(length)))))
      yield* pass(10)
    }

    assert.strictEqual(yield* during(run(acquire("new", 0))), "Overloaded")
    assert.strictEqual((yield* during(Effect.flip(open)))._tag, "Overloaded")
    assert.strictEqual((yield* during(Effect.flip(locks.get("a", "stale"))))._tag, "Overloaded")
    assert.strictEqual(yield* during(run({ _tag: "RenewSession" })), "SessionRenewed")
    assert.strictEqual(yield* during(run(acquire("a", 0))), "LockHeld")
    assert.isTrue(memory.isFull)
    assert.strictEqual(yield* during(run({ _tag: "Release", lock: "a", token: 1 })), "Released")

    yield* Fiber.interruptAll(waiters)
    assert.isTrue(yield* during(locks.check("a", 2)))
    assert.deepStrictEqual([memory.usedBytes, memory.rejections], [0, 3])
  }
)
