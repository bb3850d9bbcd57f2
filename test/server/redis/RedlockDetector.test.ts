/**
 * Redlock over several nodes of one cluster gets no lock, and the log of a node says why.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { Locks } from "../../../src/server/Locks.ts"
import { makeVotes } from "../../../src/server/redis/RedlockDetector.ts"

const value = "2f1c5a90d1e44f6b9c1a"

/** The lock `a` is held with this value, wherever it was granted. */
const locks = { get: () => Effect.succeed({ holders: [{ value }] }) } as unknown as Locks["Service"]

it.effect("A node says once that it is asked for a vote, and not if the value came from here", () =>
  Effect.gen(function*() {
    const said: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void said.push(String(message)))])
    yield* Effect.gen(function*() {
      const votes = yield* makeVotes
      for (const other of ["1", "another value of somebody else"]) yield* votes.refused("a", other)
      votes.granted("another value of this node")
      yield* votes.refused("a", "another value of this node")
      assert.deepStrictEqual(said, [])
      yield* votes.refused("a", value)
      yield* votes.refused("a", value)
      const own = yield* makeVotes
      own.granted(value)
      yield* own.refused("a", value)
    }).pipe(Effect.provide(Layer.merge(Layer.succeed(Locks, locks), logger)))
    assert.strictEqual(said.length, 1)
    assert.match(said[0]!, /only one vote/)
  }))
