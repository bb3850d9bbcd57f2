/**
 * Bugs in the Redis port that the simulation must find.
 */
import type { Mutant } from "../Mutant.ts"

const drive = { drive: "node", needsRedis: true } as const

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
    name: "a waiter is told \"not acquired\" while it is still in the queue",
    file: "ports/redis/LockBackend.ts",
    from: "if (waiter.pollUnsafe() !== undefined) return yield* Fiber.join(waiter)",
    to: "return waiter.pollUnsafe() === undefined ? null : yield* Fiber.join(waiter)",
    ...drive
  }
]
