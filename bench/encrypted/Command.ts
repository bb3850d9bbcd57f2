/**
 * `npm run bench -- encrypted` compares throughput and latency with and without a cluster key, and thus TLS.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { summarize } from "../lib/Measured.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { measure, type Point, verdicts } from "./Encrypted.ts"

const flags = {
  workers: Flags.workers([1, 32, 256]),
  seconds: Flags.seconds(2),
  runs: Flags.runs(5),
  json: Flags.json
}

const textOf = (points: ReadonlyArray<Point>): string =>
  [
    Table.table([
      Table.head,
      ...points.flatMap(({ encrypted, plain, workers }) => [
        Table.row(`${workers} workers`, summarize(plain)),
        Table.row("  with the cluster key", summarize(encrypted))
      ])
    ]),
    "",
    ...verdicts(points).map(Table.verdict)
  ].join("\n")

export const encrypted = Command.make("encrypted", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    const points = yield* measure(options)
    yield* printResults(json, textOf(points), { seconds: options.seconds, points, targets: verdicts(points) })
  })).pipe(Command.withDescription("Measure the overhead of TLS"))
