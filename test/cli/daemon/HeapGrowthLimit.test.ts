/** The heap growth limit at different heap sizes. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as HeapGrowthLimit from "../../../src/cli/daemon/HeapGrowthLimit.ts"

describe("Heap growth", () => {
  it.effect("a heap larger than 256 MiB grows by at most 25%, until it shrinks to 128 MiB", () =>
    Effect.gen(function*() {
      let mebibytes = 20
      const allowed: Array<number> = []
      const heap = { usedBytes: () => mebibytes * 2 ** 20, allow: (percent: number) => void allowed.push(percent) }
      yield* Effect.forkScoped(HeapGrowthLimit.watch(heap), { startImmediately: true })
      const allowedAt = (next: number) => {
        mebibytes = next
        return Effect.map(TestClock.adjust("1 second"), () => allowed.splice(0))
      }
      assert.deepStrictEqual(yield* allowedAt(256), [100])
      assert.deepStrictEqual(yield* allowedAt(257), [25])
      assert.deepStrictEqual(yield* allowedAt(129), [])
      assert.deepStrictEqual(yield* allowedAt(300), [])
      assert.deepStrictEqual(yield* allowedAt(128), [100])
      assert.deepStrictEqual(yield* allowedAt(200), [])
    }))
})
