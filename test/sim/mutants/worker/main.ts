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

const { takesAtOnce } = await import("../../../../src/sim/Scenario.ts")
const { explore, scenarios } = await import("../../explorer/Scenarios.ts")
const { drawScenario, run } = await import("../../Harness.ts")
// A module that fails to load must not count as a detection.
if (mutant.drive === "node") await import("../../nodes/NodeSimulation.ts")

const startedAt = performance.now()
const millis = (): number => Math.round(performance.now() - startedAt)

let seed = 0

const searchSeeds = async (): Promise<void> => {
  const { drive = "core", needsTaking = false, runs = ({ scope }) => scope === "all", symptom = "" } = mutant
  const [first, step] = mutant.needsAccounts ? [2, 4] : mutant.needsRedis ? [1, 4] : mutant.needsEtcd ? [3, 4] : [1, 1]
  for (seed = first; millis() < millisMax; seed += step) {
    const scenario = drawScenario(drive, seed)
    if ((needsTaking && !takesAtOnce(scenario)) || ("scope" in scenario && !runs(scenario))) continue
    // oxlint-disable-next-line no-await-in-loop -- the search stops at the first failing seed
    await run(scenario).catch((error: Error) => error.message.includes(symptom) ? Promise.reject(error) : undefined)
  }
}

const search = async ({ explored } = mutant): Promise<unknown> =>
  explored === undefined ? searchSeeds() : explore(scenarios[explored], scenarios[explored].small)

const found = await search().then(() => null, ({ message }: Error) => ({ seed, message }))
console.log(JSON.stringify(found))
process.exit(0)
