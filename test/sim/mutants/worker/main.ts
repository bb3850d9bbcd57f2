/**
 * The child process that runs one mutant, named in the environment. It loads the simulator with the bug injected, runs
 * seeds until one violates an invariant, and prints the seed and the violation as JSON.
 */
import { mutants } from "../catalogue/all.ts"
import { inject } from "../inject.ts"

const mutant = mutants.find(({ name }) => name === process.env["HOLDFAST_MUTANT"])
if (mutant === undefined) throw new Error(`unknown mutant: ${process.env["HOLDFAST_MUTANT"]}`)
const millisMax = Number(process.env["HOLDFAST_MUTANT_MILLIS"] ?? 120_000)

inject(mutant)

const { Effect } = await import("effect")
const { simulate } = await import("../../../../src/sim/core/Simulation.ts")
const { simulateCorruption } = await import("../../corruption/CorruptionSimulation.ts")
const { simulateDivergence } = await import("../../divergence/DivergenceSimulation.ts")
const { simulateNodes } = await import("../../nodes/NodeSimulation.ts")
const { simulateSlowNode } = await import("../../slow/SlowNodeSimulation.ts")
const { draw, takesAtOnce } = await import("../../../../src/sim/Scenario.ts")

const startedAt = performance.now()
const millis = (): number => Math.round(performance.now() - startedAt)

const run = async (seed: number): Promise<void> => {
  if (mutant.drive === "node") await Effect.runPromise(simulateNodes(draw(seed)))
  else if (mutant.drive === "slow-node") await Effect.runPromise(simulateSlowNode(draw(seed)))
  else if (mutant.drive === "corruption") await Effect.runPromise(simulateCorruption(draw(seed)))
  else if (mutant.drive === "divergence") await Effect.runPromise(simulateDivergence(draw(seed)))
  else simulate(draw(seed))
}

let current = 0
const printResult = (found: { readonly seed: number; readonly message: string } | null): void =>
  console.log(JSON.stringify({ found, millis: millis() }))

// If the nodes deadlock, the event loop empties and the process would exit silently.
process.once(
  "beforeExit",
  () => printResult({ seed: current, message: "the run is deadlocked: no fiber can make progress" })
)

const searchSeeds = async (): Promise<{ readonly seed: number; readonly message: string } | null> => {
  const [first, step] = mutant.needsAccounts ? [2, 4] : mutant.needsRedis ? [1, 4] : mutant.needsEtcd ? [3, 4] : [1, 1]
  for (let seed = first; millis() < millisMax; seed += step) {
    if (mutant.needsTaking === true && !takesAtOnce(draw(seed))) continue
    current = seed
    try {
      // oxlint-disable-next-line no-await-in-loop -- the search stops at the first failing seed
      await run(seed)
    } catch (error) {
      return { seed, message: error instanceof Error ? error.message : String(error) }
    }
  }
  return null
}

printResult(await searchSeeds())
process.exit(0)
