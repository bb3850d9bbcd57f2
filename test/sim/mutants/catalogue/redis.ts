/**
 * Bugs in the Redis port that the simulation must find.
 */
import type { Mutant } from "../Mutant.ts"

const drive = { drive: "node", needsRedis: true } as const

const batchTest = "test/ports/redis/Batch.test.ts"

export const redisMutants: ReadonlyArray<Mutant> = [
  {
    name: "SET NX succeeds if the lock is held with the same value",
    file: "ports/redis/KeyCommands.ts",
    from: "condition.name === \"NX\" && !view.has(name)",
    to: "condition.name === \"NX\" && (!view.has(name) || view.value(name) === value)",
    ...drive
  },
  {
    name: "a transaction is not conditional on the locks that it only read",
    file: "ports/redis/LockBackend.ts",
    from: "{ _tag: \"Transact\", expect, changes }",
    to: "{ _tag: \"Transact\", expect: [], changes }",
    ...drive
  },
  {
    name: "a step of a batch is not conditional on the locks that it only read",
    file: "ports/redis/LockBackend.ts",
    from: "{ expect: this.#expect(plan), changes }",
    to: "{ expect: [], changes }",
    test: batchTest
  },
  {
    name: "a batch continues after a step has failed",
    file: "lock/MultiLockTransactions.ts",
    from: "if (validate(state, step) !== undefined) break",
    to: "if (validate(state, step) !== undefined) continue",
    test: batchTest
  },
  {
    name: "a batch with an unknown outcome is retried",
    file: "ports/redis/Batch.ts",
    from: "failure.reason === \"OutcomeUnknown\" || ",
    to: "",
    test: batchTest
  },
  {
    name: "a batch acquires locks without permission",
    file: "server/access/GuardedLocks.ts",
    from: "denied < 0 ? requested : requested.slice(0, denied)",
    to: "requested",
    test: "test/ports/redis/LostPermission.test.ts"
  },
  {
    name: "a transaction identifies a native grant only by its session",
    file: "lock/MultiLockTransactions.ts",
    from: "(token === undefined || holder?.token === token)",
    to: "true",
    test: "test/ports/redis/Transaction.test.ts"
  },
  {
    name: "a waiter is told \"not acquired\" while it is still in the queue",
    file: "ports/redis/LockBackend.ts",
    from: "if (waiter.pollUnsafe() !== undefined) return yield* Fiber.join(waiter)",
    to: "return waiter.pollUnsafe() === undefined ? null : yield* Fiber.join(waiter)",
    ...drive
  }
]
