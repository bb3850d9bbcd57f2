/**
 * Prints the results of a benchmark as text or as JSON, together with a description of the machine.
 */
import { Console, Effect } from "effect"
import * as Machine from "./Machine.ts"

const stealPercent = Machine.measureSteal()

export const printResults = (json: boolean, text: string, figures: object): Effect.Effect<void> =>
  Effect.suspend(() => {
    const machine = { ...Machine.machine(), load: Machine.load(), stealPercent: stealPercent() }
    return Console.log(
      json ? JSON.stringify({ machine, ...figures }, null, 2) : `${text}\n\n${JSON.stringify(machine)}`
    )
  })
