/** Which requests a node rejects while its memory for clients is full. */
import { assert } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { ClientMemory, CurrentClientMemory } from "../../../src/net/ClientMemory.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { CurrentClientRegistry } from "../../../src/server/clients/ClientRegistry.ts"
import * as BudgetedLocks from "../../../src/server/locks/BudgetedLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import type { SessionOperation } from "../../../src/server/locks/SessionOperations.ts"
import * as StreamSet from "../../../src/server/streams/StreamSet.ts"
import { clusterTest, during, makeCluster, pass } from "../../scenarios/cluster/Cluster.ts"

const acquire = (owner: string, waitMs: number, value = "") =>
  ({ _tag: "Acquire", lock: "a", owner, waitMs, value }) as const

clusterTest("a read on a stream is admitted once, and completes although it has filled the budget", function*() {
  const cluster = yield* makeCluster(1)
  const memory = new ClientMemory(1_000)
  const streams = yield* StreamSet.make<string>("stream", 1_000).pipe(
    Effect.provideService(Locks, cluster.at(yield* cluster.elect).locks),
    Effect.provideService(CurrentClientMemory, memory),
    Effect.provideService(CurrentClientRegistry, null)
  )
  const responses: Array<string> = []
  const stream = yield* streams.add({
    caller: noCredentials,
    encoding: { response: ({ id }, { _tag }) => `${id} ${_tag}`, notice: () => "notice" },
    send: (items) => responses.push(...items),
    ended: () => {}
  })
  for (const id of [1, 2]) stream.start({ _tag: "Look", id, lock: "a" })
  stream.start({ _tag: "Check", id: 3, lock: "a", token: 1 })
  yield* pass(100)
  assert.deepStrictEqual(responses.toSorted(), ["1 Seen", "2 Overloaded", "3 Overloaded"])
  assert.strictEqual(memory.totalBytes, 0)
})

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
    assert.deepStrictEqual([memory.totalBytes, memory.rejections], [0, 3])
  }
)
