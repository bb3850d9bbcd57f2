/**
 * `npm run bench -- features` times each feature through each interface that offers it, with small and large inputs.
 * It fails if an operation fails or has a wrong result.
 */
import { Array, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { featureNames } from "./Features.ts"
import { type InputName, inputNames } from "./Inputs.ts"
import { interfaceNames } from "./Interfaces.ts"
import { measure, type Row } from "./Trials.ts"

const flags = {
  features: Flags.selection("feature", featureNames),
  interfaces: Flags.selection("interface", interfaceNames),
  inputs: Flags.selection("input", inputNames),
  workers: Flags.count("workers", 16, "Number of concurrent callers, each with its own client"),
  millis: Flags.count("millis", 300, "Duration of each case in milliseconds"),
  seed: Flag.Int("seed").pipe(Flag.withDescription("The seed of the random input (default 1)"), Flag.withDefault(1)),
  release: Flags.release("release", "the nodes and the command line"),
  json: Flags.json
}

const textOf = (rows: ReadonlyArray<Row>, inputs: ReadonlyArray<InputName>): string => {
  const cellsOf = ({ clientCpuMicros, micros, nodesCpuMicros }: Row) =>
    [micros, nodesCpuMicros, clientCpuMicros].map((figure) => (figure / 1_000).toFixed(2))
  const lines = featureNames.flatMap((name) =>
    Object.entries(Array.groupBy(rows.filter(({ feature }) => feature === name), (row): string => row.interface))
  ).map(([via, cases]) => [`${cases[0].feature}: ${via}`, ...cases.flatMap(cellsOf)])
  return Table.table([
    ["ms per operation", ...inputs.flatMap((input) => [input, "", ""])],
    ["", ...inputs.flatMap(() => ["   elapsed", "nodes", "client"])],
    ...lines
  ])
}

export const features = Command.make("features", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    // The order in which they are measured.
    const inputs = Array.intersection(inputNames, options.inputs)
    const rows = yield* measure({ ...options, inputs })
    yield* printResults(json, textOf(rows, inputs), { rows })
  })).pipe(Command.withDescription("Time each feature through each interface, with small and large inputs"))
