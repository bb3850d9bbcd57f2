/**
 * Tests the estimates of sync time, event loop lag and round trips.
 */
import { assert, describe, it } from "@effect/vitest"
import { OwnVitals, RoundTrips, type Vitals } from "../../../src/node/health/Measurements.ts"

describe("OwnVitals", () => {
  const estimateOf = (count: number, sample: (at: number) => Parameters<OwnVitals["sample"]>) => {
    const vitals = new OwnVitals()
    for (let at = 0; at < count; at++) vitals.sample(...sample(at))
    return vitals.estimate
  }

  it("a single pause of the process or the disk changes no estimate", () => {
    const estimate = estimateOf(16, (at) => at === 15 ? [5_000, 5_000] : [0, 2])
    assert.deepInclude(estimate, { lagMillis: 0, syncMillis: 2 })
  })

  it("pauses of a second count from the third, and shorter pauses from the fifth", () => {
    const lagsOf = (millis: number) => [2, 3, 4, 5].map((count) => estimateOf(count, () => [millis, 0]).lagMillis)
    assert.deepStrictEqual(lagsOf(1_000), [0, 1_000, 1_000, 1_000])
    assert.deepStrictEqual(lagsOf(999), [0, 0, 0, 999])
  })

  it("lag in every other sample counts, and is not blamed on the disk", () => {
    assert.deepInclude(estimateOf(16, (at) => [at % 2 * 80, 150]), { lagMillis: 80, syncMillis: 0 })
  })

  it.each([
    [[1, 1, 0.9, 0.89], [0, 8, 0, 0], [false, true, true, false]],
    [[1, 1, 1], [7, 7, 7], [false, false, false]],
    [[0.7, 0.7, 0.7], [50, 50, 50], [false, false, false]]
  ])("with the utilizations %j and the lags %j, the event loop is saturated: %j", (utilizations, lags, expected) => {
    const vitals = new OwnVitals()
    const reported = utilizations.map((utilization, at) => {
      vitals.sample(lags[at]!, 0)
      vitals.sampleUtilization(utilization)
      return vitals.estimate.isSaturated === true
    })
    assert.deepStrictEqual(reported, expected)
  })

  it("a process is busy until it has used less than a quarter of a core for four samples", () => {
    const vitals = new OwnVitals()
    const states = [0.1, 0.9, 0.1, 0.1, 0.1, 0.1].map((share) => {
      vitals.sampleCpu(share)
      return vitals.estimate.isBusy
    })
    assert.deepStrictEqual(states, [false, true, true, true, true, false])
  })

  it.each<[string, (at: number) => number, boolean]>([
    ["little lag", (at) => at === 0 ? 49 : 7, true],
    ["constant lag", () => 8, false],
    ["one pause in the last four seconds", (at) => at === 0 ? 50 : 0, false]
  ])("whether a busy process keeps up, with %s", (_, lagAt, expected) => {
    const vitals = new OwnVitals()
    vitals.sampleCpu(0.5)
    for (let at = 0; at < 16; at++) vitals.sample(lagAt(at), 0)
    assert.strictEqual(vitals.estimate.keepsUp === true, expected)
  })
})

describe("RoundTrips", () => {
  const idle: Vitals = { syncMillis: 0, lagMillis: 0, isBusy: false }

  it.each<[string, ReadonlyArray<number | "lost">, Partial<Vitals>, number | null]>([
    ["too few samples", [30, 30], {}, null],
    ["a distant peer with jitter", [70, 65, 120, 90, 100], {}, 65],
    ["two outliers", [1, 900, 1, "lost", 1], {}, 1],
    ["packet loss", [1, 210, 1, 620, 1, 205], {}, 205],
    ["a flapping link", [1, "lost", 1, "lost", "lost"], {}, 1_000],
    ["a peer whose event loop lags", [300, 400, 500, 450], { lagMillis: 200 }, 0],
    ["queues at a busy peer", [2, 300, 400, 500], { isBusy: true }, 2],
    ["queues at a saturated peer", [2, 300, 400, 500], { isSaturated: true }, 2],
    ["packet loss at a busy peer that keeps up", [2, 300, 400, 500], { isBusy: true, keepsUp: true }, 300]
  ])("the estimate with %s", (_, samples, peer, expected) => {
    const [roundTrips, ends] = [new RoundTrips(), [idle, { ...idle, ...peer }]]
    for (const sample of samples) {
      if (sample === "lost") roundTrips.disconnected(0, ends)
      else roundTrips.add(sample, 0, ends)
    }
    assert.strictEqual(roundTrips.estimate(19_999, ends), expected)
    assert.isNull(roundTrips.estimate(20_000, [idle, idle]))
  })

  it("round trips during an overload do not count as packet loss after it has ended", () => {
    const roundTrips = new RoundTrips()
    roundTrips.add(2, 0, [idle, idle])
    for (const millis of [300, 400, 500]) roundTrips.add(millis, 0, [idle, { ...idle, isBusy: true, lagMillis: 100 }])
    assert.strictEqual(roundTrips.estimate(5_000, [idle, idle]), 2)
  })

  it("round trips just before an overload is reported do not count as packet loss", () => {
    const roundTrips = new RoundTrips()
    for (const millis of [2, 300, 400, 500]) roundTrips.add(millis, 0, [idle, idle])
    assert.strictEqual(roundTrips.estimate(0, [idle, { ...idle, isBusy: true }]), 2)
  })
})
