/**
 * Runs a command under a fake lease, as `holdfast run` would, so that a test can kill or freeze the process. Usage:
 * `supervised.main.ts MILLIS COMMAND…`.
 */
import { Effect, Stream } from "effect"
import { ExitWith } from "../../../src/cli/CommandErrors.ts"
import { runMain } from "../../../src/cli/process/ExitHandler.ts"
import { deadlineAt, now } from "../../../src/cli/run/CrossProcessDeadline.ts"
import { runUnderLease } from "../../../src/cli/run/RunningCommand.ts"
import * as Signals from "../../../src/cli/run/Signals.ts"
import * as Supervisor from "../../../src/cli/run/Supervisor.ts"

const [millis = "", command = "", ...args] = process.argv.slice(2)

const lease = {
  env: {},
  deadline: Effect.sync(() => deadlineAt(now(), Number(millis), Number(millis))),
  // Renews continuously for as long as this process is running.
  renewals: Stream.tick(100).pipe(Stream.map(() => deadlineAt(now(), Number(millis), Number(millis)))),
  lost: Effect.never,
  noticed: Effect.never,
  explainStop: Effect.void,
  why: Effect.succeed("lost" as const)
}

const supervised = Effect.gen(function*() {
  const { code } = yield* runUnderLease(lease, [command, ...args], yield* Signals.make, yield* Supervisor.launch())
  return yield* new ExitWith({ code, message: "" })
})

runMain(Effect.scoped(supervised))
