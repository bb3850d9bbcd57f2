/**
 * A common interface to the two simulation harnesses: run a scenario and report its events to a listener.
 */
import { Cause, Effect, Exit } from "effect"
import { simulate } from "../../../src/sim/core/Simulation.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import type { SimChronicle } from "../../../src/sim/SimChronicle.ts"
import { Violation } from "../../../src/sim/Violation.ts"
import { simulateNodes } from "../../../test/sim/nodes/NodeSimulation.ts"

export const drives = ["core", "node"] as const
export type Drive = typeof drives[number]

type Note = (atMillis: number, ...told: Parameters<SimChronicle["note"]>) => void

/** Returns the violation, or null if the run passes. */
export const run = async (drive: Drive, scenario: Scenario, note?: Note): Promise<Violation | null> => {
  const chronicle = (now: () => number): SimChronicle => ({
    isKept: note !== undefined,
    note: (...told) => note?.(now(), ...told)
  })
  if (drive === "node") return violationOf(await Effect.runPromiseExit(simulateNodes(scenario, chronicle)))
  return violationOf(
    await Effect.runPromiseExit(
      Effect.sync(() => simulate(scenario, { chronicle: (schedule) => chronicle(() => schedule.now) }))
    )
  )
}

const violationOf = (exit: Exit.Exit<unknown, Violation>): Violation | null => {
  if (Exit.isSuccess(exit)) return null
  const error = Cause.squash(exit.cause)
  if (error instanceof Violation) return error
  throw error
}
