/**
 * `npm run bench -- http` measures HTTP requests per second over keep-alive connections, interleaved with a bare echo
 * server on the same HTTP library.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { summarize } from "../lib/Measured.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { loads, measure, type Results, verdict } from "./Http.ts"

const flags = {
  connections: Flag.Int("connections").pipe(
    Flag.filter((count) => count >= 1 && count <= 10_000, () => "an integer from 1 to 10000"),
    Flag.withDescription("Keep-alive connections, each with one request in flight (default 32)"),
    Flag.withDefault(32)
  ),
  seconds: Flags.seconds(3),
  runs: Flags.runs(5),
  json: Flags.json
}

const textOf = (results: Results): string =>
  [
    "Requests per second, half acquires and half releases. The echo server has no locks, log or peers.",
    "CPU is the total of all nodes per request.",
    "",
    Table.table([Table.head, ...loads.map((name) => Table.row(name, summarize(results[name])))]),
    "",
    Table.verdict(verdict(results))
  ].join("\n")

export const http = Command.make("http", flags, ({ connections, json, runs, seconds }) =>
  Effect.gen(function*() {
    const results = yield* measure({ connections, seconds, runs })
    yield* printResults(json, textOf(results), { connections, seconds, results, target: verdict(results) })
  })).pipe(Command.withDescription("Measure HTTP throughput against a bare echo server"))
