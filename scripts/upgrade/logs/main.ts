/**
 * Checks that a log entry has the same effect in every release, by comparing the current code with one earlier release
 * on random logs. Each of the two writes half of the logs. The same arguments produce the same logs.
 *
 * node main.ts VERSION SOURCES COUNT
 */
import { Arbitrary, Effect } from "effect"
import { join } from "node:path"
import { type Both, type Difference, differenceIn } from "./compare.ts"
import { loadGenerators, randomLogs } from "./randomLogs.ts"
import { loadStateMachine } from "./StateMachine.ts"

const [version = "", sources = "", count = ""] = process.argv.slice(2)
const histories = await loadGenerators(sources)
const machines = {
  earlier: await loadStateMachine(sources),
  current: await loadStateMachine(join(import.meta.dirname, "../../.."))
}

const compareLogs = (leader: keyof Both<unknown>): Effect.Effect<Difference | null> => {
  const comparison = { machines, leader, locks: histories.lockNames }
  const logs = randomLogs(histories, leader === "earlier")
  const options = { runs: Number(count) / 2, size: 60, seed: 1, maxShrinks: 5_000 }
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

const differences = await Effect.runPromise(Effect.forEach(["earlier", "current"] as const, compareLogs))
const difference = differences.find((found) => found !== null)
if (difference) {
  console.error(describe(difference))
  process.exitCode = 1
}
