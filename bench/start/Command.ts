/**
 * `npm run bench -- start` times processes that take one lock and exit, and fails if one misses its target.
 */
import { Console, Effect } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { table } from "../lib/Table.ts"
import { measure, runsDefault } from "./Start.ts"
import { cellsOf, head, misses } from "./Targets.ts"

export const start = Command.make(
  "start",
  { runs: Flags.runs(runsDefault), json: Flags.json },
  ({ json, runs }) =>
    Effect.gen(function*() {
      const rows = yield* Effect.scoped(measure(runs))
      yield* printResults(json, table([head, ...cellsOf(rows)]).replaceAll("`", " "), { rows })
      for (const miss of misses(rows)) {
        yield* Console.error(`Missed a target: ${miss}.`)
        process.exitCode = 1
      }
    })
).pipe(Command.withDescription("Time processes that take one lock and exit"))
