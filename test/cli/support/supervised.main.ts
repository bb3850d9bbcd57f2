/**
 * Runs a command under a lease without a cluster, in the same way as `holdfast run`, so that a test can kill or
 * freeze it: `supervised.main.ts MILLIS COMMAND…`. It prints a line when the command runs.
 */
import { Effect, Stream } from "effect"
import { ExitWith } from "../../../src/cli/CommandErrors.ts"
import { runMain } from "../../../src/cli/process/Teardown.ts"
import { deadlineAt, now } from "../../../src/cli/run/Deadline.ts"
import { runUnder } from "../../../src/cli/run/RunningCommand.ts"
import * as Signals from "../../../src/cli/run/Signals.ts"

const [millis = "", command = "", ...args] = process.argv.slice(2)

const lease = {
  env: {},
  deadline: Effect.sync(() => deadlineAt(now(), Number(millis), Number(millis))),
  // As a client that renews all the time that it is awake.
  renewals: Stream.tick(100).pipe(Stream.map(() => deadlineAt(now(), Number(millis), Number(millis)))),
  lost: Effect.never,
  noticed: Effect.never,
  why: Effect.succeed("lost" as const)
}

runMain(
  Effect.scoped(Effect.flatMap(Signals.make, (signals) => runUnder(lease, [command, ...args], signals))).pipe(
    Effect.flatMap((code) => new ExitWith({ code, message: "" }))
  )
)
