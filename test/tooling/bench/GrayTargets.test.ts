/**
 * Tests the figures and verdicts of the slow-node benchmark.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Acquire } from "../../../bench/gray/Load.ts"
import { figuresOf, missesTarget, type Row } from "../../../bench/gray/Targets.ts"

const faultMillis = 20_000

/** One acquire every 100 ms, from 3 s before the fault until 2 s after it. A null latency means no grant. */
const steady = (client: number, latencyAt: (startedAt: number) => number | null): ReadonlyArray<Acquire> =>
  Array.from({ length: 250 }, (_, at) => {
    const startedAt = 100 * at - 3_000
    const latency = latencyAt(startedAt)
    return { client, startedAt, grantedAt: latency === null ? null : startedAt + latency }
  })

const of = (...clients: ReadonlyArray<ReadonlyArray<Acquire>>) =>
  figuresOf({ acquires: clients.flat(), lostTtlSeconds: [] }, faultMillis)

describe("The slow-node benchmark", () => {
  it("measures the healthy latency after the warm-up, and the adapted latency from 15 s on", () => {
    const figures = of(steady(0, (at) => at < -2_000 ? 50 : at < 0 ? 2 : at < 15_000 ? 40 : 3))
    assert.include(figures, { healthyMillis: 2, adaptedMillis: 3 })
  })

  it("counts acquires without a grant toward the median", () =>
    assert.isNull(of(steady(0, () => 1), steady(1, () => null), steady(2, () => null)).adaptedMillis))

  it("measures a gap from the start of the fault, and until its end", () => {
    assert.strictEqual(of(steady(0, (at) => at >= 0 && at < 3_000 ? null : 1)).gapMillis, 3_001)
    assert.strictEqual(of(steady(0, (at) => at > 16_000 ? 5_000 : 1)).gapMillis, 3_999)
  })

  it("reports a stalled client separately while another client is served", () =>
    assert.include(of(steady(0, () => 1), steady(1, () => null)), { gapMillis: 100, clientGapMillis: faultMillis }))

  it("counts lost locks by TTL", () =>
    assert.deepStrictEqual(figuresOf({ acquires: [], lostTtlSeconds: [5, 15, 5] }, faultMillis).lost, [2, 1]))

  const atLimits: Row = {
    fault: "",
    role: "",
    system: "",
    lost: [0, 0],
    gapMillis: 2_000,
    clientGapMillis: 9_000,
    healthyMillis: 2,
    adaptedMillis: 4,
    diagnosedMillis: 15_000
  }

  it("accepts a case that is exactly at every target", () => assert.isFalse(missesTarget(atLimits)))

  it.each<Partial<Row>>([
    { lost: [0, 1] },
    { gapMillis: 2_001 },
    { adaptedMillis: 4.01 },
    { adaptedMillis: null },
    { healthyMillis: null },
    { diagnosedMillis: 15_001 },
    { diagnosedMillis: null }
  ])("rejects a case with %o", (change) => assert.isTrue(missesTarget({ ...atLimits, ...change })))
})
