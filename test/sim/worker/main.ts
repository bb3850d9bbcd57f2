/**
 * A worker thread of `npm run sim`. It runs ranges of seeds and reports the results, with the seed and message of each
 * failure.
 */
import { Effect } from "effect"
import { parentPort } from "node:worker_threads"
import { simulate } from "../../../src/sim/core/Simulation.ts"
import { draw, type Scenario } from "../../../src/sim/Scenario.ts"
import type { Chunk, Report } from "../Chunk.ts"
import { simulateCorruption } from "../corruption/CorruptionSimulation.ts"
import { simulateDivergence } from "../divergence/DivergenceSimulation.ts"
import { simulateNodes } from "../nodes/NodeSimulation.ts"
import { simulateSlowNode } from "../slow/SlowNodeSimulation.ts"

parentPort?.on("message", (chunk: Chunk) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- the rule applies to browser windows
  void run(chunk).then((report) => parentPort?.postMessage(report))
})

interface RunResult {
  readonly counts: Readonly<Record<string, number>>
  readonly simulatedMillis: number
}

type Counts = Readonly<Record<string, number>> & { readonly simulatedMillis: number }

const counted = (harness: (scenario: Scenario) => Effect.Effect<Counts, Error>) => async (scenario: Scenario) => {
  const { simulatedMillis, ...counts } = await Effect.runPromise(harness(scenario))
  return { counts, simulatedMillis } satisfies RunResult
}

const harnesses = {
  core: async (scenario: Scenario): Promise<RunResult> => {
    const stats = simulate(scenario)
    return { counts: stats.counts(), simulatedMillis: scenario.faultyMillis + stats.recoveryMillisMax }
  },
  node: async (scenario: Scenario): Promise<RunResult> => {
    const { recoveryMillis, ...counts } = await Effect.runPromise(simulateNodes(scenario))
    return { counts, simulatedMillis: scenario.faultyMillis + recoveryMillis }
  },
  "slow-node": counted(simulateSlowNode),
  divergence: counted(simulateDivergence),
  corruption: counted(simulateCorruption)
}

const run = async ({ harness, from, to }: Chunk): Promise<Report> => {
  const counts: Record<string, number> = {}
  const failures: Array<Report["failures"][number]> = []
  let simulatedMillis = 0
  for (let seed = from; seed <= to; seed++) {
    const scenario = draw(seed)
    try {
      // oxlint-disable-next-line no-await-in-loop -- each worker has one core
      const ran = await harnesses[harness](scenario)
      simulatedMillis += ran.simulatedMillis
      for (const [name, count] of Object.entries(ran.counts)) counts[name] = (counts[name] ?? 0) + count
    } catch (error) {
      failures.push({ seed, message: error instanceof Error ? error.message : String(error) })
    }
  }
  return { counts, failures, simulatedMillis }
}
