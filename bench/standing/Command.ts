/**
 * `npm run bench -- standing` measures a fleet of clients that stay connected and each hold or await one lock, in
 * Holdfast and in etcd. It fails if Holdfast misses a target. Requires Linux and two otherwise idle cores.
 */
import { Effect, Record } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { clients } from "./Clients.ts"
import { missedTargets, textOf } from "./Report.ts"
import { scenarios } from "./Scenarios.ts"
import { defaults, measure } from "./Standing.ts"

const flags = {
  scenarioNames: Flags.selection("scenario", Record.keys(scenarios)),
  clientNames: Flags.selection("client", Record.keys(clients)),
  clients: Flags.count("size", defaults.clients, "Clients in the fleet"),
  rate: Flags.count("rate", defaults.rate, "Clients that start per second in a ramp"),
  drainSeconds: Flags.count(
    "drain",
    defaults.drainSeconds,
    "Seconds for which a stopping node drains its clients, as in the chart"
  ),
  release: Flags.release("release", "the nodes"),
  packageRelease: Flags.release("package-release", "Holdfast's client packages"),
  seconds: Flags.seconds(defaults.seconds),
  runs: Flags.runs(1),
  json: Flags.json
}

export const standing = Command.make("standing", flags, (options) =>
  Effect.gen(function*() {
    const rows = yield* measure(options)
    yield* printResults(options.json, textOf(rows), { rows })
    if (rows.length === 0 || rows.some((row) => missedTargets(row).length > 0)) process.exitCode = 1
  })).pipe(
    Command.withDescription("Connect thousands of clients that each hold or await a lock, to Holdfast and to etcd")
  )
