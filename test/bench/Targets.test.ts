/**
 * Tests the ratios of interleaved runs and the evaluation of performance targets.
 */
import { assert, describe, it } from "@effect/vitest"
import { ratio, summarize } from "../../bench/lib/Measured.ts"
import { fresh, type PairedRuns, verdicts } from "../../bench/throughput/Targets.ts"
import type { Run } from "../../bench/workload/Workload.ts"

const run = (perSecond: number, p50Ms = 1, p99Ms = 2): Run => ({
  perSecond,
  p50Ms,
  p90Ms: p50Ms,
  p99Ms,
  p999Ms: 3,
  maxMs: 3,
  cpuMicros: null,
  clientCpuMicros: 1,
  errors: 0,
  busyShare: 1
})

const targetsMet = (load: string, paired: PairedRuns) => verdicts(new Map([[load, paired]])).map(({ isMet }) => isMet)

const floor = [run(100)]

describe("a ratio", () => {
  it("a ratio compares paired runs, so that a slowdown of the machine cancels out", () =>
    assert.deepStrictEqual(ratio([10, 1, 30], [10, 1, 10]), { median: 1, min: 1, max: 3 }))
})

describe("a summary", () => {
  it("a summary has the median, minimum and maximum, or null for an unknown figure", () => {
    const { cpuMicros, perSecond } = summarize([run(3), run(1), run(2)])
    assert.deepStrictEqual([perSecond, cpuMicros], [{ median: 2, min: 1, max: 3 }, null])
  })
})

describe("a target", () => {
  it("a throughput target counts two operations per uncontended cycle, and one per handoff", () => {
    assert.deepStrictEqual(targetsMet("32 workers", { runs: [run(20)], floor }), [true, true])
    assert.deepStrictEqual(targetsMet("32 workers", { runs: [run(19.9)], floor }), [false, true])
    assert.deepStrictEqual(targetsMet("hot, 32 workers", { runs: [run(50)], floor }), [true])
    assert.deepStrictEqual(targetsMet("hot, 32 workers", { runs: [run(49.9)], floor }), [false])
  })

  it("a latency target is evaluated separately for p50 and p99", () => {
    const floor = [run(1, 1, 1)]
    assert.deepStrictEqual(targetsMet("1 worker", { runs: [run(1, 1.6, 3.1)], floor }), [true, false])
    assert.deepStrictEqual(targetsMet("1 worker", { runs: [run(1, 1.7, 3)], floor }), [false, true])
  })

  it("the tail latency target compares p99 with p50 of the same run", () => {
    assert.deepStrictEqual(targetsMet("1024 workers", { runs: [run(1, 20, 60)], floor }), [true])
    assert.deepStrictEqual(targetsMet("1024 workers", { runs: [run(1, 20, 61)], floor }), [false])
  })

  it("the cold start target compares fresh nodes with the same nodes after warm-up", () => {
    const [warm, cold] = [{ runs: [run(100)], floor }, { runs: [run(89)], floor: [] }]
    const coldVerdict = verdicts(new Map([["256 workers", warm], [fresh, cold]])).at(-1)
    assert.deepStrictEqual([coldVerdict?.ratio.median, coldVerdict?.isMet], [0.89, false])
  })
})
