/**
 * Checks that a log entry has the same effect in every release, by comparing the current code with one earlier release
 * on random logs. Each of the two writes half of the logs. The same arguments produce the same logs.
 *
 * node main.ts VERSION SOURCES COUNT [differs]
 *
 * With `differs`, the states must differ instead, which shows that the logs can reveal a known change.
 */
import { Arbitrary, Effect, Schema } from "effect"
import { join } from "node:path"
import { type Both, type Difference, differenceIn, wholeState } from "./compare.ts"
import { withLongPolls } from "./longPolls.ts"
import { loadGenerators, randomLogs } from "./randomLogs.ts"
import { loadStateMachine } from "./StateMachine.ts"

const [version = "", sources = "", count = "", expectation] = process.argv.slice(2)
const mustDiffer = expectation === "differs"
const histories = await loadGenerators(sources)
const machines = {
  earlier: await loadStateMachine(sources),
  current: await loadStateMachine(join(import.meta.dirname, "../../../.."))
}

const compareLogs = (leader: keyof Both<unknown>): Effect.Effect<Difference | null> => {
  const comparison = { machines, leader, locks: histories.lockNames, marksKept: !/^0\.[1-5]\./.test(version) }
  const logs = Arbitrary.map(
    Arbitrary.all({ log: randomLogs(histories, leader === "earlier"), hasPolls: Arbitrary.schema(Schema.Boolean) }),
    ({ hasPolls, log }) => hasPolls ? () => withLongPolls(log()) : log
  )
  const options = { runs: Number(count) / 2, size: 60, seed: 1, maxShrinks: mustDiffer ? 0 : 5_000 }
  return Effect.map(
    Arbitrary.checkEffect(logs, (log) => differenceIn(log(), comparison) === null, options),
    (result) => result._tag === "Falsified" ? differenceIn(result.shrunkInput(), comparison) : null
  )
}

const describe = ({ earlier, log, current, what }: Difference): string =>
  [
    `${version} and this release differ in the ${what} after this log:`,
    ...log.flatMap(({ commands, time }) => [`  ${time} ms`, ...commands.map((each) => `    ${JSON.stringify(each)}`)]),
    `${version}: ${JSON.stringify(earlier)}`,
    `this release: ${JSON.stringify(current)}`
  ].join("\n")

const difference = await Effect.runPromise(compareLogs("earlier")) ?? await Effect.runPromise(compareLogs("current"))
if (mustDiffer ? difference?.what !== wholeState : difference !== null) {
  console.error(difference === null ? `No log reveals the known difference from ${version}.` : describe(difference))
  process.exitCode = 1
}
