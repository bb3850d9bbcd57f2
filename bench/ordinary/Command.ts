/**
 * `npm run bench -- ordinary` compares the latency and the CPU of an occasional lock with etcd's, and fails if Holdfast
 * misses a target. Requires Linux, Go and etcd.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { table } from "../lib/Table.ts"
import { measure } from "./Ordinary.ts"
import { loadFigures, misses, tableOf, verdictsOf } from "./Targets.ts"

const flags = { runs: Flags.runs(3), percent: Flags.percent("of each phase"), json: Flags.json }

export const ordinary = Command.make("ordinary", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    const results = yield* measure(options)
    const verdicts = verdictsOf(results).map(({ isMet, text }) => `${isMet ? "Met" : "Missed"}: ${text}`)
    const text = [table(tableOf(results, [...loadFigures, "idleCpuPercent"])), "", ...verdicts].join("\n")
    yield* printResults(json, text, results)
    if (misses(results).length > 0) process.exitCode = 1
  })).pipe(Command.withDescription("Compare 20 locks per second with etcd, on new and on warm nodes"))
