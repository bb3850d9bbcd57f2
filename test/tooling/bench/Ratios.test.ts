/** Tests the throughput ratios of interleaved runs. */
import { assert, it } from "@effect/vitest"
import { ratio } from "../../../bench/lib/Measured.ts"
import { etcd, misses, ratioTo } from "../../../bench/peers/Ratios.ts"

it("a ratio compares paired runs, so that a slowdown of the machine cancels out", () =>
  assert.deepStrictEqual(ratio([10, 1, 30], [10, 1, 10]), { median: 1, min: 1, max: 3 }))

it("only one worker in Go or TypeScript must reach etcd's throughput", () => {
  const rates = { [etcd]: 100, "Holdfast": 100, "Holdfast, Go": 99, "Holdfast, Python": 50 }
  const rows = ["1 client", "256 clients"].flatMap((load) =>
    Object.entries(rates).map(([system, perSecond]) => ({ load, system, runs: [{ perSecond }] }))
  )
  assert.deepStrictEqual(misses(rows), ["1 client, Holdfast, Go: 0.99 times etcd's throughput, target 1"])
})

it("a client of Holdfast is compared with its alternative under the same load", () => {
  const rows = [
    { load: "other", system: "Redlock over 3 Redis", runs: [{ perSecond: 1 }] },
    { load: "same", system: "Redlock over 3 Redis", runs: [{ perSecond: 100 }] },
    { load: "same", system: "Redlock on Holdfast", runs: [{ perSecond: 10 }] },
    { load: "same", system: "Holdfast", runs: [{ perSecond: 50 }] }
  ]
  assert.deepStrictEqual(rows.map((row) => ratioTo(row, rows)?.median ?? null), [null, null, 0.1, null])
})
