/**
 * `npm run bench -- watching` compares lock throughput with and without clients that watch all events.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { spread, summarize } from "../lib/Measured.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { measure, type Results, verdict } from "./WatcherOverhead.ts"

const flags = {
  watchers: Flag.Int("watchers").pipe(
    Flag.filter((count) => count >= 1 && count <= 1000, () => "an integer from 1 to 1000"),
    Flag.withDescription("Number of clients that watch all events at the leader (default 100)"),
    Flag.withDefault(100)
  ),
  nodes: Flag.Int("nodes").pipe(Flag.withDescription("Number of nodes (default 3)"), Flag.withDefault(3)),
  seconds: Flags.seconds(3),
  runs: Flags.runs(5),
  json: Flags.json
}

const textOf = (results: Results): string => {
  const megabytes = spread(results.watched.map(({ bytes }) => bytes / 1e6)).median.toFixed(0)
  return [
    `CPU is the total of all nodes per cycle. The watchers read ${megabytes} MB per run.`,
    "",
    Table.table([
      Table.head,
      Table.row("alone", summarize(results.alone)),
      Table.row("watched", summarize(results.watched))
    ]),
    "",
    Table.verdict(verdict(results))
  ].join("\n")
}

export const watching = Command.make("watching", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    const results = yield* measure({ ...options, workers: 32 })
    yield* printResults(json, textOf(results), { results, target: verdict(results) })
  })).pipe(Command.withDescription("Measure the effect of watchers on lock throughput"))
