/**
 * `npm run bench -- page` measures the dashboard's CPU cost and responsiveness in a browser while the cluster is busy.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { spread } from "../lib/Measured.ts"
import { printResults } from "../lib/Output.ts"
import { measure, type Results } from "./Page.ts"

const flags = {
  workers: Flag.Int("workers").pipe(Flag.withDescription("Number of workers (default 32)"), Flag.withDefault(32)),
  seconds: Flags.seconds(8),
  json: Flags.json
}

const textOf = ({ clickMillis, cycleMillis, leaderMillis, perSecond }: Results): string => {
  const { max, median } = spread(clickMillis)
  return [
    `Each lock cycle takes ${cycleMillis.toFixed(3)} ms of the page's main thread, at ${
      perSecond.toFixed(0)
    } cycles/s. Target: 0.3.`,
    `The page responds to a click in ${median.toFixed(0)} ms, at most ${max.toFixed(0)}. Target: 200.`,
    `A new leader is shown ${leaderMillis.toFixed(0)} ms after the old one is killed. Target: 2000.`
  ].join("\n")
}

export const page = Command.make("page", flags, ({ json, ...options }) =>
  Effect.gen(function*() {
    const results = yield* measure(options)
    yield* printResults(json, textOf(results), { results })
  })).pipe(Command.withDescription("Measure the dashboard in a browser while the cluster is busy"))
