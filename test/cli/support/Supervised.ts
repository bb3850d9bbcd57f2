/** Starts commands under the supervisor of `holdfast run`, without a cluster. */
import { Effect } from "effect"
import { deadlineAt, now } from "../../../src/cli/run/CrossProcessDeadline.ts"
import * as Supervisor from "../../../src/cli/run/Supervisor.ts"
import { marked } from "./Processes.ts"

export const aMinute = 60_000
export const env = { PATH: process.env["PATH"] }

export const shell = (script: string) => ({ command: "/bin/sh", args: ["-c", script], env })

/** Starts a command with `millisLeft` remaining of a lease of `leaseMillis`. */
export const started = Effect.fnUntraced(function*(command: Supervisor.Command, millisLeft = aMinute, leaseMillis = 0) {
  const supervisor = yield* Effect.flatten(Supervisor.launch())
  supervisor.setDeadline(deadlineAt(now(), millisLeft, leaseMillis))
  supervisor.start(command)
  return supervisor
})

/** Kills the processes with this mark when the scope closes. */
export const killMarked = (mark: string) =>
  Effect.addFinalizer(() => Effect.sync(() => marked(mark).forEach(({ pid }) => process.kill(pid, "SIGKILL"))))
