/** Runs pytest, and reports each of its skipped tests to CI. */
import { Effect } from "effect"
import { canRunPart } from "../../support/Prerequisite.ts"
import { type Command, runIn } from "../../support/Process.ts"

export const pytest = Effect.fnUntraced(function*(python: string, directory: string, ...args: Command) {
  const output = yield* runIn(directory)(python, "-m", "pytest", "--quiet", "-rfEs", ...args)
  for (const [, reason = ""] of output.matchAll(/^SKIPPED \[\d+\] (.*)/gm)) canRunPart("pytest", () => reason)
})
