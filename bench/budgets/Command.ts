/**
 * `npm run bench -- budgets` checks that no input at the Redis or etcd port ends a node or blocks it for long.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { heapMegabytes, measure, type Measurement } from "./Budgets.ts"

const flags = {
  only: Flag.String("only").pipe(
    Flag.withDescription("Send only the inputs whose name matches this regular expression, such as ^Lua"),
    Flag.withDefault("")
  ),
  pauseMillisMax: Flag.Int("pause-max").pipe(
    Flag.filter((millis) => millis > 0, () => "milliseconds above 0"),
    Flag.withDescription("The longest allowed pause, in milliseconds of CPU time (default 150)"),
    Flag.withDefault(150)
  ),
  json: Flags.json
}

const textOf = (results: ReadonlyArray<Measurement>, pauseMillisMax: number): string => {
  const rows = results.map(({ cpuMillis, heapMegabytes, input, pauseMillis }) =>
    [input, pauseMillis, cpuMillis, heapMegabytes || "-"].map(String)
  )
  const responses = ["response", ...results.map(({ response }) => response.replaceAll(/[^ -~]/g, "?").slice(0, 50))]
  const lines = Table.table([["input", "pause ms", "CPU ms", "heap MB"], ...rows]).split("\n")
  const longest = Math.max(0, ...results.map(({ pauseMillis }) => pauseMillis))
  return [
    `A pause is the CPU time of the node's main thread between two runs of a timer. The heap is ${heapMegabytes} MB.`,
    "",
    ...lines.map((line, at) => `${line}  ${responses[at]}`),
    "",
    ...results.flatMap(({ input, violation }) => violation === null ? [] : [`FAILED ${input}: ${violation}`]),
    `The longest pause of ${results.length} inputs is ${longest} ms; at most ${pauseMillisMax} ms are allowed.`
  ].join("\n")
}

export const budgets = Command.make("budgets", flags, ({ json, only, pauseMillisMax }) =>
  Effect.gen(function*() {
    const results = (yield* measure(new RegExp(only))).map((result) =>
      result.pauseMillis > pauseMillisMax
        ? { ...result, violation: result.violation ?? "the pause is too long" }
        : result
    )
    if (results.length === 0) return yield* Effect.fail(new Error(`No input matches ${only}.`))
    yield* printResults(json, textOf(results, pauseMillisMax), { results })
    if (results.some(({ violation }) => violation !== null)) process.exitCode = 1
  })).pipe(Command.withDescription("Check that no input at the Redis or etcd port ends a node or blocks it for long"))
