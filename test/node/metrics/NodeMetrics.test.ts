/**
 * Tests a node's histograms and counters, which count each event once even across restarts.
 */
import { assert, describe, it } from "@effect/vitest"
import { RequestId } from "../../../src/lock/Identifiers.ts"
import type { LockEvent } from "../../../src/lock/LockEvent.ts"
import { Histogram } from "../../../src/node/metrics/Histogram.ts"
import { NodeMetrics } from "../../../src/node/metrics/NodeMetrics.ts"
import { name, token } from "../../lock/support/commands.ts"

const event = (kind: LockEvent["kind"], reason: LockEvent["reason"], millis: number): LockEvent => ({
  kind,
  lock: name("l"),
  label: "",
  owner: "",
  mode: "exclusive",
  token: token(1),
  reason,
  millis,
  queueLength: 0,
  wallMillis: 0
})

const renewed = {
  request: RequestId.make("r"),
  reply: { _tag: "SessionRenewed", ttlMs: 1, expiresInMs: 1 }
} as const

describe("A histogram", () => {
  it("histogram bucket bounds are inclusive, and a value above all bounds counts only in the total", () => {
    const histogram = new Histogram([1, 2, 5])
    for (const value of [0, 1, 1.5, 2, 5, 5.1, 100]) histogram.observe(value)
    assert.deepStrictEqual(histogram.cumulative(), [[1, 2], [2, 4], [5, 5]])
    assert.deepStrictEqual([histogram.count, histogram.sum], [7, 114.6])
  })
})

describe("A node's metrics", () => {
  it("NodeMetrics counts grants with their wait times, and ended holds and waits by reason", () => {
    const metrics = new NodeMetrics(0)
    const events = [event("granted", null, 2000), event("queued", null, 0), event("left", "timeout", 10)]
    metrics.applied(
      1,
      () => 0,
      [renewed],
      [...events, event("expired", "max-hold", 500), event("released", "released", 20)]
    )
    assert.deepStrictEqual([metrics.grants, metrics.sessionsRenewed, metrics.entriesApplied], [1, 1, 1])
    assert.deepStrictEqual([metrics.waitSeconds.sum, metrics.holdSeconds.sum], [2, 0.52])
    assert.deepStrictEqual([...metrics.endedHolds], [["max-hold", 1], ["released", 1]])
    assert.deepStrictEqual([...metrics.endedWaits], [["timeout", 1]])
  })

  it("NodeMetrics counts revocation notices and acquires rejected as deadlocks", () => {
    const metrics = new NodeMetrics(0)
    const refused = { request: RequestId.make("d"), reply: { _tag: "Deadlock", circle: [] } } as const
    metrics.applied(1, () => 0, [refused], [event("notice", null, 5_000)])
    assert.deepStrictEqual([metrics.notices, metrics.deadlocks, metrics.holdSeconds.count], [1, 1, 0])
  })

  it("NodeMetrics does not count entries that were already in the log at startup", () => {
    const metrics = new NodeMetrics(7)
    for (const index of [6, 7, 8]) metrics.applied(index, () => 0, [renewed], [event("granted", null, 0)])
    assert.deepStrictEqual([metrics.grants, metrics.sessionsRenewed, metrics.entriesApplied], [1, 1, 1])
  })

  it("NodeMetrics measures the time from proposing an entry to applying it", () => {
    const metrics = new NodeMetrics(0)
    metrics.proposed(3, 1000)
    metrics.applied(2, () => 1100, [], [])
    metrics.applied(3, () => 1250, [], [])
    assert.deepStrictEqual([metrics.commitSeconds.count, metrics.commitSeconds.sum], [1, 0.25])
  })
})
