/**
 * `npm run bench -- scale` measures a cluster with a large state: a million locks, 10,000 renewing sessions, 100,000
 * waiters, or a million log entries. It uses real processes with default settings.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { defaults, measure, parts } from "./Scale.ts"
import { textOf } from "./Text.ts"

const flags = {
  part: Flag.Literals("part", parts).pipe(
    Flag.withDescription("Run only this part; repeatable (default all)"),
    Flag.atLeast(0)
  ),
  percent: Flags.percent("of each part"),
  seconds: Flags.seconds(defaults.seconds),
  runs: Flags.runs(defaults.runs),
  json: Flags.json
}

export const scale = Command.make("scale", flags, ({ json, part, percent, runs, seconds }) =>
  Effect.gen(function*() {
    const results = yield* measure({ parts: part.length === 0 ? parts : part, runs, seconds, share: percent / 100 })
    yield* printResults(json, textOf(results), { results })
  })).pipe(Command.withDescription("Measure a cluster with a large state"))
