/**
 * `npm run bench` starts a cluster and measures lock throughput, acquire latency and CPU cost. Each load is interleaved
 * with the floor on the same machine.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { summarize } from "../lib/Measured.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { closedLoads, openLoads } from "./Load.ts"
import { type PairedRuns, verdicts } from "./Targets.ts"
import { measure } from "./Throughput.ts"

const flags = {
  nodes: Flag.Literals("nodes", ["1", "3", "5", "7"]).pipe(
    Flag.withDescription("Number of nodes (default 3)"),
    Flag.withDefault("3")
  ),
  workers: Flags.workers([1, 32, 256]),
  seconds: Flags.seconds(5),
  runs: Flags.runs(5),
  only: Flag.Literals("only", ["all", "own"]).pipe(
    Flag.withDescription("Use own to skip the hot lock load (default all)"),
    Flag.withDefault("all")
  ),
  open: Flags.percents([25, 50, 75]),
  json: Flags.json
}

const textOf = (measured: ReadonlyMap<string, PairedRuns>): string => {
  const rows = [...measured].flatMap(([name, { floor, runs }]) => [
    Table.row(name, summarize(runs)),
    ...(floor.length === 0 ? [] : [Table.row("  floor", summarize(floor))])
  ])
  return [
    "A cycle is an acquire and a release. Latencies are those of the acquire. CPU is the total of all nodes per cycle.",
    "The floor counts single operations. An open load starts cycles on a schedule, at a percentage of the peak",
    "closed-loop throughput, and measures latency from the scheduled start.",
    "",
    Table.table([Table.head, ...rows]),
    "",
    ...verdicts(measured).map(Table.verdict)
  ].join("\n")
}

export const throughput = Command.make(
  "bench",
  flags,
  ({ json, nodes, only, open, runs, seconds, workers }) =>
    Effect.gen(function*() {
      const loads = { closed: closedLoads(workers, only), open: openLoads(open) }
      const options = { nodes: Number(nodes), ...loads, seconds, runs }
      const measured = yield* measure(options)
      const results = [...measured].map(([load, paired]) => ({ load, ...paired }))
      yield* printResults(json, textOf(measured), {
        nodes: options.nodes,
        seconds,
        results,
        targets: verdicts(measured)
      })
    })
).pipe(Command.withDescription("Measure lock throughput and latency against the floor of this machine"))
