/**
 * `npm run bench -- backlog` checks that a backlog drains, and that it costs no bystander its lock, in Holdfast and in
 * etcd. It fails if Holdfast misses a target. Requires Linux, Go and two otherwise idle cores.
 */
import { Effect, Record } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { casesOf, measure } from "./Backlog.ts"
import { clients } from "./Clients.ts"
import { textOf } from "./Report.ts"
import { scenarios } from "./Scenarios.ts"

const toggle = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

const flags = {
  scenarioNames: Flags.selection("scenario", Record.keys(scenarios)),
  clientNames: Flags.selection("client", Record.keys(clients)),
  short: toggle("short", "Run only five representative trials"),
  capacity: Flags.positiveInteger("capacity", 1_000_000).pipe(
    Flag.withDescription("A known capacity in calls per second (default: measured in each trial)"),
    Flag.withDefault(undefined)
  ),
  percent: Flags.percent("of each burst and of the duration of each overload"),
  release: Flags.release("release", "the nodes"),
  runs: Flags.runs(1),
  trace: toggle("trace", "Print each second's calls, latencies in ms, and CPU percentages of the nodes and the load"),
  json: Flags.json
}

export const backlog = Command.make("backlog", flags, (options) =>
  Effect.gen(function*() {
    const results = yield* measure(casesOf(options), options)
    const rows = results.filter((row) => row !== null)
    const aborted = results.length - rows.length
    const text = textOf(rows) + (aborted > 0 ? `\nAborted trials: ${aborted}` : "")
    yield* printResults(options.json, text, { rows, aborted })
    if (rows.length === 0 || aborted > 0 || rows.some(({ missed }) => missed.length > 0)) process.exitCode = 1
  })).pipe(Command.withDescription("Overload Holdfast and etcd, and check that bystanders keep their locks"))
