/** Random bytes from a pool must be as unique as those from the system's generator. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { SecureRandom } from "effect/crypto"
import * as PooledRandom from "../../src/server/PooledRandom.ts"

it.effect.each([16, 24, PooledRandom.poolBytes, PooledRandom.poolBytes + 1])(
  "draws of %i bytes are complete and distinct across several refills of the pool",
  (size) =>
    Effect.gen(function*() {
      const random = yield* SecureRandom.SecureRandom
      const draws = yield* Effect.replicateEffect(random.randomBytes(size), 1_000)
      assert.isTrue(draws.every(({ length }) => length === size))
      assert.strictEqual(new Set(draws.map((bytes) => bytes.slice(-8).join())).size, draws.length)
    }).pipe(Effect.provide(PooledRandom.layer))
)
