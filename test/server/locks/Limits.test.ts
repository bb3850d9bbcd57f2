/** The limit check that the lock service offers to the Redis and etcd ports. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import { guarded, live } from "../access/Accounts.ts"

const limits = { ...defaults, nameBytesMax: 4, valueBytesMax: 2, ttlMillisMin: 1_000, ttlMillisMax: 2_000 }

it.effect("`checkLimits` accepts values at the node's limits, and names the first field beyond them", () =>
  Effect.gen(function*() {
    const { checkLimits } = yield* guarded
    const valid = { lock: "éé", value: "é", ttlMs: 2_000 }
    const changes = [
      {},
      { lock: "ééa", value: "abc" },
      { lock: ".." },
      { value: "éa" },
      { ttlMs: 999 },
      { ttlMs: 2_001 }
    ]
    assert.deepStrictEqual(
      changes.map((change) => checkLimits({ ...valid, ...change })?.field),
      [undefined, "name", "name", "value", "ttlMs", "ttlMs"]
    )
    assert.isNull(checkLimits({ lock: "a" }))
  }).pipe(Effect.provide(live), Effect.provideService(Limits, limits)))
