/**
 * Runs the node harness with a few seeds. Use `npm run sim -- --harness node --seeds N` for more.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { draw } from "../../src/sim/Scenario.ts"
import { simulateNodes } from "./nodes/NodeSimulation.ts"
import { NodeStats } from "./nodes/NodeStats.ts"

/** Short runs that together cover all kinds of faults. */
const seeds = [1, 6, 8, 11, 30, 37]

describe("The node harness with all kinds of faults", () => {
  it.live("the node simulation violates no invariant and always recovers", () =>
    Effect.gen(function*() {
      const sum: Record<string, number> = {}
      for (const seed of seeds) {
        const stats = yield* simulateNodes({ ...draw(seed), faultyMillis: 2500 })
        for (const [name, count] of Object.entries(stats)) sum[name] = (sum[name] ?? 0) + count
      }
      assert.deepStrictEqual(Object.keys(new NodeStats()).filter((name) => sum[name] === 0 && name !== "losses"), [])
    }), 120_000)

  it.live("the node simulation records identical events for the same seed", () =>
    Effect.gen(function*() {
      const record = Effect.fnUntraced(function*(seed: number) {
        const lines: Array<string> = []
        const note = (now: () => number) => (kind: string, text: string) => void lines.push(`${now()} ${kind} ${text}`)
        const scenario = { ...draw(seed), faultyMillis: 1500 }
        yield* simulateNodes(scenario, (now) => ({ isEnabled: true, note: note(now) }))
        return lines
      })
      const first = yield* record(59)
      assert.isAbove(first.length, 10)
      assert.deepStrictEqual(yield* record(59), first)
    }), 120_000)
})
