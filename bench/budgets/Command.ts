/**
 * `npm run bench -- budgets` checks that no input at the Redis or etcd port ends a node or blocks it for long.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { heapMegabytes, measure, type Measurement, pauseMillisMax } from "./Budgets.ts"

const flags = {
  only: Flag.String("only").pipe(
    Flag.withDescription("Send only the inputs whose name matches this regular expression, such as ^Lua"),
    Flag.withDefault("")
  ),
  json: Flags.json
}

const textOf = (results: ReadonlyArray<Measurement>): string => {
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

export const budgets = Command.make("budgets", flags, ({ json, only }) =>
  Effect.gen(function*() {
    const results = yield* measure(new RegExp(only))
    if (results.length === 0) return yield* Effect.fail(new Error(`No input matches ${only}.`))
    yield* printResults(json, textOf(results), { results })
    if (results.some(({ violation }) => violation !== null)) process.exitCode = 1
  })).pipe(Command.withDescription("Check that no input at the Redis or etcd port ends a node or blocks it for long"))
