/** Runs pytest, and reports each of its skipped tests to CI. */
import { Effect } from "effect"
import { canRunPart } from "../../support/Prerequisite.ts"
import { runIn } from "../../support/Process.ts"

interface Options {
  readonly args?: ReadonlyArray<string>
  /** Matches the skips of tests that another interpreter runs. */
  readonly coveredElsewhere?: RegExp
}

export const pytest = Effect.fnUntraced(function*(python: string, directory: string, options: Options = {}) {
  const output = yield* runIn(directory)("nice", python, "-m", "pytest", "--quiet", "-rfEs", ...options.args ?? [])
  for (const [, reason = ""] of output.matchAll(/^SKIPPED \[\d+\] (.*)/gm)) {
    if (!options.coveredElsewhere?.test(reason)) canRunPart("pytest", () => reason)
  }
})
