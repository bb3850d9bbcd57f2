/** Runs the tests of a Go module, and reports each of its skipped tests to CI. */
import { Effect } from "effect"
import { canRunPart } from "../../support/Prerequisite.ts"
import { type Command, CommandFailed, runIn } from "../../support/Process.ts"

/** Only verbose output lists the skips. Its other additions would bury a failure. */
const progressLines = /^(=== | *--- PASS: ).*\n/gm

export const goTest = Effect.fnUntraced(function*(module: string, ...flags: Command) {
  const run = runIn(module, { GOFLAGS: "-buildvcs=false" })
  const output = yield* run("go", "test", "-v", "-vet=off", ...flags, "./...").pipe(
    Effect.mapError(({ message }) => new CommandFailed({ message: message.replaceAll(progressLines, "") }))
  )
  for (const [, name = ""] of output.matchAll(/^ *--- SKIP: (\S+)/gm)) canRunPart("go test", () => name)
})
