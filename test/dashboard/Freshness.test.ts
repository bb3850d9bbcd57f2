/** When the dashboard treats data as current, stale or unknown. */
import { assert, describe, it } from "@effect/vitest"
import { freshnessOf, hasCurrentCounts, overviewFreshnessOf, type Polled } from "../../src/dashboard/Freshness.ts"

const received: Polled<string> = {
  data: "locks",
  receivedAt: 0,
  ageMs: 0,
  error: undefined,
  status: 200,
  isUnreachable: false
}

describe("The freshness of data", () => {
  it.each(
    [
      ["no response has arrived", { data: undefined }, 0, "unknown"],
      ["the first request has failed", { data: undefined, error: "No leader." }, 0, "unknown"],
      ["the response is 20 s old", {}, 20_000, "current"],
      ["the response is older than 20 s", {}, 20_001, "unresponsive"],
      ["the node has lagged for an ordinary election", { ageMs: 2000 }, 1000, "current"],
      ["the node's lag and the response's age exceed 3 s together", { ageMs: 2000 }, 1001, "behind"],
      ["the last request got no response", { error: "No response.", isUnreachable: true }, 0, "unresponsive"],
      ["the last request got an error", { error: "No leader." }, 0, "failed"]
    ] as const
  )("if %s, the data has the expected freshness", (_, change, now, expected) => {
    const freshness = freshnessOf({ ...received, ...change }, now)
    assert.strictEqual(freshness.kind === "stale" ? freshness.cause : freshness.kind, expected)
  })

  it("the age of stale data includes the node's lag, also after the node has stopped responding", () => {
    assert.deepInclude(freshnessOf({ ...received, ageMs: 40_000, isUnreachable: true }, 2000), { ageMs: 42_000 })
  })

  it("the overview is stale after 5 s", () => {
    assert.deepStrictEqual([5000, 5001].map((now) => overviewFreshnessOf(received, now).kind), ["current", "stale"])
  })

  it("a node's counts are current if its state is known and recent or, without an age, if it has a leader", () => {
    const ofAge = (stateAgeMs: number | null) => hasCurrentCounts({ leaderId: "node1", stateAgeMs })
    assert.deepStrictEqual([0, 3000, 3001, null].map(ofAge), [true, true, false, false])
    assert.deepStrictEqual(["node1", null].map((leaderId) => hasCurrentCounts({ leaderId })), [true, false])
  })
})
