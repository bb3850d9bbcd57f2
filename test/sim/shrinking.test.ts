/**
 * Tests the shrinker, and replays the stored regressions. Each regression is a scenario that once violated an invariant
 * because of a bug in the product, an injected bug, or a bug in the simulator.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { simulate } from "../../src/sim/core/Simulation.ts"
import { draw, type Scenario } from "../../src/sim/Scenario.ts"
import { simulateNodes } from "./nodes/NodeSimulation.ts"
import { type Breaks, shrink } from "./Shrink.ts"

/** Runs the scenario with disks that never persist a vote, and returns the violation. */
const forgetful = (scenario: Scenario): string | null => {
  try {
    simulate(scenario, { corruptWrite: (write) => ({ ...write, hardState: null }) })
    return null
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

describe("shrink", () => {
  it.effect("shrink reduces a failing scenario to a smaller one that violates the same invariant", () =>
    Effect.gen(function*() {
      const scenario = draw(1)
      const breaks: Breaks = (one) => Effect.sync(() => forgetful(one)?.replace(/^seed \d+ at \d+ ms: /, "") ?? null)
      const small = yield* shrink(scenario, breaks, 60)
      assert.match(forgetful(scenario) ?? "", /durability/)
      assert.match(forgetful(small) ?? "", /durability/)
      assert.isBelow(small.faults.length, 2)
      assert.isAtMost(small.clients.count, 1)
      assert.isBelow(small.faultyMillis, scenario.faultyMillis)
    }))

  it.effect("shrink returns a passing scenario unchanged", () =>
    Effect.gen(function*() {
      const scenario = draw(2)
      assert.strictEqual(yield* shrink(scenario, () => Effect.succeed(null)), scenario)
    }))
})

const kept = join(import.meta.dirname, "regressions", "core")
const keptOfNodes = join(import.meta.dirname, "regressions", "node")

const names = (directory: string) => readdirSync(directory).map((file) => file.replace(/\.json$/, ""))

const scenarioOf = <S = Scenario>(directory: string, name: string) =>
  JSON.parse(readFileSync(join(directory, `${name}.json`), "utf8")) as S

describe("A stored regression", () => {
  it.each(names(kept))("a stored regression passes in the core harness: %s", (name) => {
    assert.isAbove(simulate(scenarioOf(kept, name)).turns, 0)
  })

  it.live.each(names(keptOfNodes))(
    "a stored regression passes in the node harness: %s",
    (name) =>
      Effect.gen(function*() {
        const { counts: { elections } } = yield* simulateNodes(scenarioOf(keptOfNodes, name))
        assert.isAbove(elections, 0)
      }),
    120_000
  )

  it("the vote-not-persisted regression still fails when its original bug is injected", () => {
    const scenario = scenarioOf(kept, "vote-not-persisted")
    assert.match(forgetful(scenario) ?? "", /durability: node\d votes for/)
  })
})
