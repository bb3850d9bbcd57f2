/** The targets for an occasional lock, on one machine and across sites. */
import { assert, it } from "@effect/vitest"
import * as Ordinary from "../../../bench/ordinary/Targets.ts"
import * as Sites from "../../../bench/sites/Targets.ts"

const etcd: Ordinary.Figures = { p50Ms: 10, p90Ms: 10, p99Ms: 10, cpuPercent: 20, idleCpuPercent: 3 }

const runOf = (first: Partial<Ordinary.Figures>, warm: Partial<Ordinary.Figures>): Ordinary.Run => ({
  "first minute": { etcd, holdfast: { ...etcd, p50Ms: 15, cpuPercent: 50, idleCpuPercent: 7, ...first } },
  warm: { etcd, holdfast: { ...etcd, p50Ms: 11, cpuPercent: 25, ...warm } },
  baselineIdleCpuPercent: 10
})

it.each([
  [{}, {}, []],
  [{ p50Ms: 16 }, {}, ["p50 in the first minute, relative to etcd: 1.60, target 1.5"]],
  [{}, { p50Ms: 12 }, ["warm p50, relative to etcd: 1.20, target 1.1"]],
  [{}, { p50Ms: Number.NaN }, ["warm p50, relative to etcd: NaN, target 1.1"]],
  [{}, { cpuPercent: 26 }, ["warm CPU, relative to etcd: 1.30, target 1.25"]],
  [{ idleCpuPercent: 7.5 }, {}, ["idle CPU in the first minute, relative to 0.8.0: 0.75, target 0.7"]]
])("a run with %o in the first minute and %o when warm misses %j", (first, warm, expected) => {
  assert.deepStrictEqual(Ordinary.misses({ etcd: "etcd", runs: [runOf(first, warm)] }), expected)
})

it("one slow run of three misses no target", () => {
  assert.isEmpty(Ordinary.misses({ etcd: "etcd", runs: [runOf({}, { p50Ms: 99 }), runOf({}, {}), runOf({}, {})] }))
})

it("across sites, a p90 above 60 ms and a pause without acquires each miss the target", () => {
  assert.deepStrictEqual(Sites.misses([{ client: "Go", millis: [[60], [41, 61], []] }]), [
    "Go after 20 s: p90 61 ms, target 60",
    "Go after 100 s: p90 NaN ms, target 60"
  ])
})
