/** How the backlog benchmark derives its figures, and when it fails. */
import { assert, describe, it } from "@effect/vitest"
import { samplesOf } from "../../../bench/backlog/Report.ts"
import {
  type Figures,
  missed,
  placesLost,
  recoverySeconds,
  targets,
  unexcusedLatencies,
  unexcusedProbes
} from "../../../bench/backlog/Verdict.ts"

describe("The targets of the backlog benchmark", () => {
  const atLimits: Figures = {
    capacity: 2_000,
    shareOfCapacity: 0.4,
    recoverySeconds: 10,
    failed: 0,
    lost: 0,
    bystandersLost: 0,
    bystandersFailed: 0,
    placesLost: 0,
    bystanderP99Ms: 1_999,
    livenessFailures: 0,
    elections: 0
  }

  it.each<[keyof typeof targets, Partial<Figures>]>([
    ["burst", {}],
    ["pause", { failed: 1, shareOfCapacity: null }],
    ["belowCapacity", { shareOfCapacity: null }],
    ["overload", { failed: 1_000 }],
    ["renewals", { failed: 1, bystandersFailed: 1, shareOfCapacity: null, recoverySeconds: null }],
    ["overshoot", { failed: 1, lost: 1 }]
  ])("%s passes with %o", (kind, change) => {
    assert.isEmpty(missed(targets[kind], { ...atLimits, ...change }))
  })

  it.each<[keyof typeof targets, Partial<Figures>, string]>([
    ["burst", { shareOfCapacity: 0.39 }, "40% of the capacity succeeds"],
    ["burst", { failed: 1 }, "no call under load fails"],
    ["burst", { recoverySeconds: null }, "the backlog drains"],
    ["burst", { bystandersLost: 1 }, "no bystander loses its lock"],
    ["burst", { bystandersFailed: 1 }, "no call of a bystander fails"],
    ["burst", { placesLost: 1 }, "no bystander loses its place"],
    ["burst", { bystanderP99Ms: 2_000 }, "a bystander's acquire takes under 2 s at p99"],
    ["burst", { bystanderP99Ms: Number.NaN }, "a bystander's acquire takes under 2 s at p99"],
    ["pause", { recoverySeconds: null }, "the backlog drains"],
    ["abandonedBurst", { elections: 1 }, "no election without a fault"],
    ["overload", { shareOfCapacity: null }, "40% of the capacity succeeds"],
    ["belowCapacity", { failed: 1 }, "no call under load fails"],
    ["overload", { livenessFailures: 1 }, "/healthz responds"],
    ["renewals", { failed: 1, lost: 1 }, "no client under load loses a lock"],
    ["overshoot", { failed: 1, bystandersLost: 1 }, "no bystander loses its lock"],
    ["renewals", { failed: 0 }, "new sessions are rejected"]
  ])("%s with %o misses only: %s", (kind, change, target) => {
    assert.deepStrictEqual(missed(targets[kind], { ...atLimits, ...change }), [target])
  })

  it("a released package must only drain, and spare the bystanders", () => {
    const slow = { ...atLimits, shareOfCapacity: 0.1, failed: 1, lost: 1 }
    assert.isEmpty(missed(targets.burst, slow, true))
    assert.deepStrictEqual(
      missed(targets.burst, { ...slow, placesLost: 1, recoverySeconds: null }, true),
      ["no bystander loses its place", "the backlog drains"]
    )
  })
})

describe("recoverySeconds", () => {
  const normal = { backlog: 2, failed: 0, p99Ms: 250 }
  const slow = { ...normal, p99Ms: 251 }
  const stable = [normal, normal, normal]
  const recoveryOf = (seconds: ReadonlyArray<typeof normal>, { p99Ms = 20, since = 0 } = {}) =>
    recoverySeconds(seconds.map((second, at) => ({ ...second, from: 1_000 * at })), { perSecond: 100, p99Ms }, since)

  it("ends at the first of three normal seconds in a row", () => {
    assert.strictEqual(recoveryOf([slow, normal, normal, slow, ...stable]), 4)
  })

  it("ignores the seconds before the load has ended", () => {
    assert.strictEqual(recoveryOf([...stable, slow, ...stable], { since: 2_500 }), 1.5)
    assert.isNull(recoveryOf(stable, { since: 1 }))
  })

  it.each([{ p99Ms: 251 }, { p99Ms: Number.NaN }, { failed: 1 }, { backlog: 51 }])(
    "is null if the last second has %o",
    (change) => assert.isNull(recoveryOf([...stable, { ...normal, ...change }]))
  )

  it("accepts twice the latency of the baseline, but at most a second", () => {
    assert.strictEqual(recoveryOf([slow, ...stable], { p99Ms: 126 }), 0)
    assert.strictEqual(recoveryOf([{ ...normal, p99Ms: 1_001 }, ...stable], { p99Ms: 5_000 }), 1)
  })
})

describe("A fault", () => {
  const fault = { from: 10, to: 20, killedPid: 1 }

  it("excuses a slow acquire that was sent during it, but not one that is never granted", () => {
    const acquires = [{ sentAt: 9, millis: 1 }, { sentAt: 10, millis: 5_000 }, { sentAt: 11, millis: Infinity }]
    assert.deepStrictEqual(unexcusedLatencies(acquires, fault), [1, Infinity])
  })

  it.each([
    [{ pid: 2, sentAt: 20 }, 0],
    [{ pid: 1, sentAt: 21 }, 0],
    [{ pid: 2, sentAt: 21 }, 1],
    [{ pid: 1, sentAt: 9 }, 1]
  ])("leaves the failed probe %o to count %i times", (probe, count) => {
    assert.strictEqual(unexcusedProbes([probe], fault), count)
  })
})

it("placesLost counts the waiters that were overtaken or never served, and ignores other grants", () => {
  assert.strictEqual(placesLost([1, 2, 3], [1, 9, 2, 3]), 0)
  assert.strictEqual(placesLost([1, 2, 3], [2, 3, 1]), 1)
  assert.strictEqual(placesLost([1, 2, 3], [1]), 2)
})

it("samplesOf groups errors that differ only in their IDs, the most frequent first", () => {
  assert.deepStrictEqual(samplesOf(["closed", "lost a/1", "lost a/x2y"]), ["2 × lost a/1", "1 × closed"])
})
