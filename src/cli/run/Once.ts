/**
 * The outcomes of `holdfast run --once`. Exit code 0 always means that the cluster has recorded the key as complete.
 */
import { Effect } from "effect"
import type { AlreadyDone } from "../../api/Problems.ts"
import type { CompletionUnconfirmed } from "../../client/ClientErrors.ts"
import { ExitWith } from "../CommandErrors.ts"
import { unconfirmed } from "../ExitCodes.ts"
import { localTime } from "../output/LocalTime.ts"
import { warn } from "../output/Print.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import type { Signals } from "./Signals.ts"

export const reportSkip = (name: string, { completedAtMs, label, runKey, token }: AlreadyDone): Effect.Effect<void> =>
  warn(escapeForTerminal(
    `skipped: ${label || "another client"} (token ${token}) already completed ${JSON.stringify(runKey)} ` +
      `of ${JSON.stringify(name)} at ${localTime(completedAtMs)}`
  ))

/** A job that was asked to stop may be half done, whatever its exit code. */
export const stoppedBeforeCompletion = new ExitWith({
  code: unconfirmed,
  message: "the command exited with 0 after it was asked to stop, so its run key is not complete: " +
    "another host may repeat the job"
})

/** A background process, such as an upload or the end of a pipeline, may have been part of the work. */
export const leftoversStopped = new ExitWith({
  code: unconfirmed,
  message: "the command exited with 0 before its other processes, so its run key is not complete: " +
    "another host may repeat the job. Make the command `wait` for them"
})

/** The work is done, so the first termination signal does not interrupt the completion, which has its own timeout. */
export const completeRun = (complete: Effect.Effect<void, CompletionUnconfirmed>, signals: Signals) =>
  Effect.suspend(() => {
    let terminations = 0
    signals.forwardTo((_, isTermination) => isTermination && ++terminations > 1 && process.exit(unconfirmed))
    return Effect.mapError(
      complete,
      ({ message }) => new ExitWith({ code: unconfirmed, message: escapeForTerminal(message) })
    )
  })
