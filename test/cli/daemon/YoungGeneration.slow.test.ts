/** The size limit of V8's young generation. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as YoungGeneration from "../../../src/cli/daemon/YoungGeneration.ts"
import { outputOf } from "../../support/Process.ts"

const module = new URL("../../../src/cli/daemon/YoungGeneration.ts", import.meta.url).href

/** Allocates many live objects, and prints the capacity of a semi-space in MiB. */
const program = `
  import { Effect } from "effect"
  import { getHeapSpaceStatistics } from "node:v8"
  import * as YoungGeneration from "${module}"
  await Effect.runPromise(Effect.scoped(Effect.gen(function*() {
    if (process.argv[1] === "limited") yield* YoungGeneration.limit()
    const kept = []
    for (let turn = 0; turn < 400; turn++) {
      for (let count = 0; count < 10_000; count++) kept.push({ turn, count: [count] })
      yield* Effect.sleep(0)
    }
    const space = getHeapSpaceStatistics().find((space) => space.space_name === "new_space")
    console.log(Math.round((space.space_used_size + space.space_available_size) / 2 ** 20))
  })))
`

const mebibytes = (how: string) =>
  Effect.map(
    outputOf([process.execPath, "--input-type=module", "--eval", program, how], { cwd: import.meta.dirname }),
    Number
  )

describe("The young generation", () => {
  it.live("V8's semi-spaces stop growing at 16 MiB with the limit, and grow further without it", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* mebibytes("limited"), 16)
      assert.isAbove(yield* mebibytes("free"), 16)
    }))

  it.effect("the young generation may grow again after V8 has shrunk it", () =>
    Effect.gen(function*() {
      const factors: Array<number> = []
      let collected = () => {}
      let size = 1
      yield* YoungGeneration.limit({
        bytes: () => size * 2 ** 20,
        growBy: (factor) => void factors.push(factor),
        onCollected: (listener) => {
          collected = listener
          return () => {}
        }
      })
      for (size of [8, 16, 16, 2, 4, 16]) collected()
      assert.deepStrictEqual(factors, [1, 2, 1])
    }))
})
