/**
 * A common interface to the simulation harnesses: run a scenario and report its events to a listener.
 */
import { Cause, Effect, Exit } from "effect"
import { simulate } from "../../../src/sim/core/Simulation.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { Violation } from "../../../src/sim/Violation.ts"
import type { Harness } from "../Chunk.ts"
import { simulateCorruption } from "../corruption/CorruptionSimulation.ts"
import { simulateDivergence } from "../divergence/DivergenceSimulation.ts"
import { simulateNodes } from "../nodes/NodeSimulation.ts"
import { simulateSlowNode } from "../slow/SlowNodeSimulation.ts"

type Note = (atMillis: number, ...event: Parameters<SimRecorder["note"]>) => void

const withNodes = {
  node: simulateNodes,
  "slow-node": simulateSlowNode,
  divergence: simulateDivergence,
  corruption: simulateCorruption
}

/** Returns the violation, or null if the run passes. */
export const run = async (harness: Harness, scenario: Scenario, note?: Note): Promise<Violation | null> => {
  const recorder = (now: () => number): SimRecorder => ({
    isEnabled: note !== undefined,
    note: (...event) => note?.(now(), ...event)
  })
  if (harness !== "core") {
    return violationOf(await Effect.runPromiseExit<unknown, Violation>(withNodes[harness](scenario, recorder)))
  }
  return violationOf(
    await Effect.runPromiseExit(
      Effect.sync(() => simulate(scenario, { recorder: (schedule) => recorder(() => schedule.now) }))
    )
  )
}

const violationOf = (exit: Exit.Exit<unknown, Violation>): Violation | null => {
  if (Exit.isSuccess(exit)) return null
  const error = Cause.squash(exit.cause)
  if (error instanceof Violation) return error
  throw error
}
