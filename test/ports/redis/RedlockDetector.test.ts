/**
 * The warning for Redlock clients that are configured with several nodes of one cluster.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { makeRedlockDetector } from "../../../src/ports/redis/RedlockDetector.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { makeLogs } from "../../transport/Logs.ts"

const value = "2f1c5a90d1e44f6b9c1a"

const locks = { get: () => Effect.succeed({ holders: [{ value }] }) } as unknown as Locks["Service"]

it.effect("A node warns once about multi-node Redlock, unless it granted the holder's value itself", () =>
  Effect.gen(function*() {
    const warnings: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
    yield* Effect.gen(function*() {
      const [granting, other] = [yield* makeRedlockDetector, yield* makeRedlockDetector]
      granting.granted(value)
      yield* granting.denied("a", value)
      for (const unrelated of ["1", "the value of another client"]) yield* other.denied("a", unrelated)
      assert.deepStrictEqual(warnings, [])
      yield* other.denied("a", value)
      yield* other.denied("a", value)
    }).pipe(Effect.provide(Layer.merge(Layer.succeed(Locks, locks), logger)))
    assert.strictEqual(warnings.length, 1)
    assert.match(warnings[0]!, /only one vote/)
  }))

it.effect.each([[999, 0], [1_000, 1]] as const)(
  "After %d later grants, a value that this node has granted causes %d warnings",
  ([grants, warnings]) =>
    Effect.gen(function*() {
      const [{ denied, granted }, logs] = [yield* Effect.provideService(makeRedlockDetector, Locks, locks), makeLogs()]
      granted(value)
      for (let count = 0; count < grants; count++) granted(String(count))
      yield* logs.keep(denied("a", value))
      assert.lengthOf(logs.warnings(), warnings)
    })
)
