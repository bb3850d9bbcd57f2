/** The size limit of V8's young generation. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as YoungGeneration from "../../../src/cli/daemon/YoungGeneration.ts"
import { outputOf } from "../../support/Process.ts"

const module = new URL("../../../src/cli/daemon/YoungGeneration.ts", import.meta.url).href

/** Allocates 100 MB of live objects, and prints the young generation's size in MiB. */
const program = `
  import { Effect } from "effect"
  import { getHeapSpaceStatistics } from "node:v8"
  import * as YoungGeneration from "${module}"
  await Effect.runPromise(Effect.scoped(Effect.gen(function*() {
    if (process.argv[1] === "limited") yield* YoungGeneration.limit()
    const kept = []
    for (let turn = 0; turn < 150; turn++) {
      for (let count = 0; count < 10_000; count++) kept.push({ turn, count: [count] })
      yield* Effect.sleep(0)
    }
    console.log(getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size / 2 ** 20)
  })))
`

const mebibytes = (how: string) =>
  Effect.map(
    outputOf([process.execPath, "--input-type=module", "--eval", program, how], { cwd: import.meta.dirname }),
    Number
  )

describe("The young generation", () => {
  it.live("V8's young generation stops growing at 32 MiB with the limit, and grows further without it", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* mebibytes("limited"), 32)
      assert.isAbove(yield* mebibytes("free"), 32)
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
      for (size of [16, 32, 32, 2, 4, 32]) collected()
      assert.deepStrictEqual(factors, [1, 2, 1])
    }))
})
