/** Tests each state of the estimator on given rounds. `Window.test.ts` closes the loop. */
import { assert, describe, it } from "@effect/vitest"
import { type Round, WindowEstimator } from "../../../src/node/admission/WindowEstimator.ts"

const size = { min: 96, initial: 256, max: 8_192 }
const light: Round = {
  latencyMillis: 5,
  demand: 0,
  peakDemand: 0,
  throughput: 7.5,
  queuedClients: 1,
  utilization: 0.5,
  isCpuSaturated: false
}

/** Returns the limit after each round. The cluster has already finished 7.5 requests per ms, for a limit of 3,000. */
const limitsAfter = (...rounds: ReadonlyArray<Partial<Round>>): ReadonlyArray<number> => {
  const estimator = new WindowEstimator(size)
  estimator.observe(light)
  return rounds.map((round) => {
    estimator.observe({ ...light, ...round })
    return estimator.limit
  })
}
const times = (count: number, round: Partial<Round>) => Array<Partial<Round>>(count).fill(round)

describe("The first round", () => {
  it.each([[5, 256], [33, 256], [100, 768], [300, 2_304], [8_000, 2_560]])(
    "with a single request that takes %d ms, the limit is %d",
    (latencyMillis, expected) => {
      const estimator = new WindowEstimator(size)
      estimator.observe({ ...light, latencyMillis, throughput: 1 / Math.max(100, latencyMillis) })
      assert.strictEqual(estimator.limit, expected)
    }
  )

  it("a later slow request does not scale the initial limit", () => {
    const estimator = new WindowEstimator(size)
    for (const latencyMillis of [5, 300]) estimator.observe({ ...light, latencyMillis, throughput: 0.01 })
    assert.strictEqual(estimator.limit, size.initial)
  })
})

describe("The delay limit", () => {
  it.each([
    ["an idle period", { throughput: 0 }, [3_000, 3_000]],
    ["a stall", { latencyMillis: 8_000, throughput: 0.3 }, [3_000, 3_000]],
    ["a slow commit behind few requests", { latencyMillis: 300, demand: 750, utilization: 0.2 }, [6_750, 6_750]],
    ["a full window that meets the target", { latencyMillis: 400, demand: 3_000, throughput: 1 }, [3_000, 3_000]],
    ["a full window that misses the target", { latencyMillis: 401, demand: 3_000, throughput: 3 }, [3_000, 1_500]]
  ])("after %s (%j), the limits are %j", (_, round, expected) => {
    assert.deepStrictEqual(limitsAfter(round, round), expected)
  })

  it("late rounds shrink it only while they are consecutive, and to no less than what has finished in time", () => {
    const late = { latencyMillis: 401, demand: 3_000, throughput: 3 }
    assert.deepStrictEqual(limitsAfter(late, {}, late, late, late), [3_000, 3_000, 3_000, 1_500, 1_200])
  })

  it("if commits become slow during a backlog, the limit recovers from its floor", () => {
    const estimator = new WindowEstimator(size)
    for (let round = 0; round < 5; round++) {
      estimator.observe({ ...light, latencyMillis: 450, demand: 100_000, throughput: estimator.limit / 450 })
    }
    assert.isAbove(estimator.limit, size.initial)
  })

  it("a stall raises the target to at most a second", () => {
    assert.deepStrictEqual(limitsAfter({ latencyMillis: 8_000, throughput: 4 }), [4_000])
  })
})

describe("The CPU limit", () => {
  it("while an event loop is saturated, it shrinks by a quarter in each round, down to its floor", () => {
    const limits = limitsAfter(...times(13, { isCpuSaturated: true, throughput: 1 }))
    assert.deepStrictEqual([limits.slice(0, 2), limits.slice(-3)], [[2_250, 1_688], [127, 96, 96]])
  })

  it.each([[50, 96], [1_000, 1_000], [5_000, 3_000]])(
    "with queued requests from %i clients, it shrinks to %i, which never exceeds the delay limit",
    (queuedClients, expected) => {
      const limits = limitsAfter(...times(13, { isCpuSaturated: true, throughput: 1, queuedClients }))
      assert.strictEqual(limits.at(-1), expected)
    }
  )

  it("a fast machine keeps 30 ms of work beyond the lowest latency, even if the latency has risen", () => {
    const rounds = times(10, { isCpuSaturated: true, latencyMillis: 200, throughput: 30 })
    assert.strictEqual(limitsAfter(...rounds).at(-1), 30 * (5 + 30))
  })

  it("with slow commits, it stays large enough for the current throughput", () => {
    const estimator = new WindowEstimator(size)
    const slow = { ...light, latencyMillis: 120, throughput: 8 }
    for (let round = 0; round < 20; round++) estimator.observe({ ...slow, isCpuSaturated: round > 0 })
    assert.strictEqual(estimator.limit, 8 * (120 + 30))
  })

  it.each([[400, [1_688, 1_688, 1_688]], [500, [2_000, 2_000, 2_000]], [3_000, [2_250, 3_000, 3_000]]])(
    "after saturation, a demand of %d raises it to %j",
    (demand, expected) => {
      const busy = { demand, peakDemand: demand, throughput: 0, utilization: 1 }
      const rounds = [...times(2, { isCpuSaturated: true }), ...times(3, busy)]
      assert.deepStrictEqual(limitsAfter(...rounds), [2_250, 1_688, ...expected])
    }
  )

  it("after saturation, it reaches the initial size even without demand", () => {
    const limits = limitsAfter(...times(13, { isCpuSaturated: true, throughput: 1 }), ...times(5, { utilization: 1 }))
    assert.deepStrictEqual(limits.slice(-6), [96, 128, 171, 228, 256, 256])
  })

  it.each([[0.1, [8_000, 8_000]], [0.5, [6_000, 8_000]], [0.75, [4_000, 5_334]], [1, [4_000, 5_334]]])(
    "before any saturation, a burst at a utilization of %d raises the window to %j",
    (utilization, limits) => {
      const burst = { demand: 10_000, peakDemand: 10_000, throughput: 20, utilization }
      assert.deepStrictEqual(limitsAfter(burst, burst), limits)
    }
  )

  it.each([[0, 2_000], [0.1, 960], [0.5, 192], [0.75, 128], [1, 128]])(
    "at a utilization of %d, a demand of 500 raises it to %d",
    (utilization, limit) => {
      const saturated = times(13, { isCpuSaturated: true, throughput: 1 })
      assert.strictEqual(limitsAfter(...saturated, { peakDemand: 500, utilization }).at(-1), limit)
    }
  )
})
