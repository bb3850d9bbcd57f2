/**
 * Tests that the chaos report lists every finding and every fault that was not exercised.
 */
import { assert, describe, it } from "@effect/vitest"
import { check } from "../../spec/history/Check.ts"
import type { Sample } from "./Gauges.ts"
import { Recorder } from "./load/Recorder.ts"
import { type Chaos, format } from "./Report.ts"
import { rising } from "./Rising.ts"

const sample = (second: number, memoryMiB: number, pid = 1): Sample => ({
  node: "node1",
  pid,
  at: second * 1_000,
  memoryMiB,
  heapMiB: 50,
  diskMiB: 1
})

const seconds = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at)

const watched = (samples: ReadonlyArray<Sample>) => ({ samples, calmAt: 0, overAt: 300_000 })

const run = (rest: Partial<Chaos>): Chaos => ({
  seed: "1",
  minutes: 10,
  nodes: 3,
  obstacle: null,
  diskObstacle: null,
  delayedCalls: { sync: 0, write: 0, read: 0 },
  repairs: 0,
  recorder: new Recorder(),
  actions: new Map(),
  lastRoundMillis: 0,
  verdict: check([]),
  watched: watched([]),
  findings: [],
  ...rest
})

describe("the chaos report", () => {
  it("the chaos report lists faults that were never exercised, with their last error", () => {
    const actions = new Map([
      ["killed", { done: 3, refused: 0, lastError: null }],
      ["transfer", { done: 0, refused: 2, lastError: "503 No leader" }],
      ["snapshot", { done: 0, refused: 0, lastError: null }]
    ])
    const lines = format(run({ actions })).split("\n").filter((line) => line.includes("NOT EXERCISED"))
    assert.deepStrictEqual(lines.map((line) => line.trim()), [
      "NOT EXERCISED: transfer (503 No leader)",
      "NOT EXERCISED: snapshot (never selected: the run was too short)"
    ])
  })

  it("the chaos report says if disk faults were unavailable, and why", () => {
    assert.include(format(run({ diskObstacle: "no compiler" })), "\nNO DISK FAULTS WERE INJECTED: no compiler\n")
    assert.notInclude(format(run({})), "NO DISK FAULTS")
  })

  it("the chaos report ends with the verdict", () => {
    const findings = ["no order", "growth"].map((rule) => ({ rule, message: `of ${rule}` }))
    assert.match(format(run({})), /\nClean: nothing was found$/)
    assert.match(
      format(run({ findings })),
      /\nFOUND no order: of no order\nFOUND growth: of growth\nBROKEN: 2 findings$/
    )
  })
})

describe("heap", () => {
  it("a growing heap minimum in the fault-free phase is a violation, but garbage is not", () => {
    const garbage = (second: number) => 40 * (second % 10) / 10
    const samples = (perSecond: number) =>
      seconds(0, 300).map((second) => ({ ...sample(second, 200), heapMiB: 50 + perSecond * second + garbage(second) }))
    assert.deepStrictEqual(rising(watched(samples(0))), [])
    const [finding] = rising(watched(samples(0.1)))
    assert.match(finding?.message ?? "", /node1 heap/)
  })
})

describe("memory", () => {
  it("a single enlargement of V8's young generation is not reported as memory growth", () => {
    const samples = seconds(0, 300).map((second) => sample(second, second < 200 ? 215 : 270))
    assert.deepStrictEqual(rising(watched(samples)), [])
  })

  it("memory growth in the fault-free phase is a violation", () => {
    const samples = seconds(0, 300).map((second) => sample(second, 100 + second / 2))
    assert.deepStrictEqual(rising(watched(samples)).map(({ rule }) => rule), ["growth"])
  })

  it("memory growth is evaluated within one process, excluding its warm-up", () => {
    const before = seconds(0, 100).map((second) => sample(second, 10 + second))
    const after = seconds(100, 300).map((second) => sample(second, 300, 2))
    assert.deepStrictEqual(rising(watched([...before, ...after])), [])
  })
})
