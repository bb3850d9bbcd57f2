/**
 * A common interface to the two simulation harnesses.
 */
import { Effect } from "effect"
import { simulate } from "../../src/sim/core/Simulation.ts"
import { draw, type Scenario } from "../../src/sim/Scenario.ts"
import { noRecorder, type SimRecorder } from "../../src/sim/SimRecorder.ts"
import type { Harness, Report } from "./Chunk.ts"
import { runOnCore } from "./liveness/CoreTestbed.ts"
import { drawLivenessScenario, type LivenessScenario } from "./liveness/LivenessScenario.ts"
import { drawNodeScenario, type NodeScenario, slowKinds, withSingleFault } from "./nodes/NodeScenario.ts"

const singleFaults = {
  "slow-node": slowKinds,
  restart: ["rolling-restart"],
  divergence: ["diverge"],
  corruption: ["corrupt", "corrupt-all"]
} as const

export const drawScenario = (harness: Harness, seed: number): LivenessScenario | NodeScenario | Scenario => {
  if (harness === "core") return draw(seed)
  if (harness === "node") return drawNodeScenario(seed)
  if (harness === "core-liveness") return drawLivenessScenario("core", seed)
  if (harness === "node-liveness") return drawLivenessScenario("node", seed)
  const kinds = singleFaults[harness]
  return withSingleFault(seed, kinds.at(seed % kinds.length)!)
}

/** Runs a scenario in its harness, and rejects with the first `Violation`. */
export const run = async (
  scenario: LivenessScenario | NodeScenario | Scenario,
  recorder: (now: () => number) => SimRecorder = () => noRecorder
): Promise<Pick<Report, "counts" | "simulatedMillis">> => {
  if ("liveness" in scenario) {
    if (scenario.liveness.harness === "core") return runOnCore(scenario, recorder)
    const { runOnNodes } = await import("./liveness/NodeTestbed.ts")
    return Effect.runPromise(runOnNodes(scenario, recorder))
  }
  if ("scope" in scenario) {
    // Loading complete nodes takes longer than many runs of the core harness.
    const { simulateNodes } = await import("./nodes/NodeSimulation.ts")
    return Effect.runPromise(simulateNodes(scenario, recorder))
  }
  const stats = simulate(scenario, { recorder: (scheduler) => recorder(() => scheduler.now) })
  return { counts: stats.counts(), simulatedMillis: scenario.faultyMillis + stats.recoveryMillisMax }
}
