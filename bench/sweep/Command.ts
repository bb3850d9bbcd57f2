/**
 * `npm run bench -- sweep` measures throughput and latency for 3, 5 and 7 nodes with 1 to 1,024 workers.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { summarize } from "../lib/Measured.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { defaults, measure, type Point } from "./Sweep.ts"

const flags = {
  nodes: Flags.nodeCounts(defaults.nodes),
  workers: Flags.workers(defaults.workers),
  seconds: Flags.seconds(defaults.seconds),
  runs: Flags.runs(defaults.runs),
  json: Flags.json
}

const textOf = (points: ReadonlyArray<Point>): string =>
  Table.table([
    Table.head,
    ...points.map(({ nodes, runs, workers }) => Table.row(`${nodes} nodes, ${workers} workers`, summarize(runs)))
  ])

export const sweep = Command.make("sweep", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    const points = yield* measure(options)
    yield* printResults(json, textOf(points), { seconds: options.seconds, points })
  })).pipe(Command.withDescription("Measure how the cost of a lock grows with nodes and workers"))
