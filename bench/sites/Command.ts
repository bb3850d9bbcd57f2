/**
 * `npm run bench -- sites` times an occasional lock across sites in every language, and fails if a client is far above
 * the physical limit. Requires Linux, root, VDE and the toolchains of the selected packages.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { table } from "../lib/Table.ts"
import { defaults, measure } from "./Sites.ts"
import { cellsOf, head, misses } from "./Targets.ts"

const flags = {
  languages: Flags.selection("client", defaults.languages),
  percent: Flags.percent("of the long pauses"),
  runs: Flags.runs(defaults.runs),
  json: Flags.json
}

export const sites = Command.make("sites", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    const rows = yield* measure(options)
    const missed = misses(rows).map((miss) => `Missed: ${miss}`)
    yield* printResults(json, [table([head, ...rows.map(cellsOf)]), ...missed].join("\n"), { rows })
    if (missed.length > 0) process.exitCode = 1
  })).pipe(Command.withDescription("Time an occasional lock with two near nodes and a distant one, in every language"))
