/**
 * Runs a command under a lease. The supervisor runs the command, each renewal extends the supervisor's deadline, and
 * signals are forwarded. The lock may be released only once all of the command's processes have exited.
 *
 * The command never starts after the lock is lost or a termination signal has arrived.
 */
import { Effect, Stream } from "effect"
import { ExitWith } from "../CommandErrors.ts"
import * as codes from "../ExitCodes.ts"
import { warn } from "../output/Print.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { ignored } from "../process/SignalsIgnoredAtStart.ts"
import type { Deadline } from "./CrossProcessDeadline.ts"
import { codeOf, type Signals } from "./Signals.ts"
import type * as Supervisor from "./Supervisor.ts"

/** The held locks, and how long they remain valid. */
export interface Lease {
  /** Overrides for the command's environment. An undefined value removes the variable. */
  readonly env: Readonly<Record<string, string | undefined>>
  readonly deadline: Effect.Effect<Deadline>
  /** The new deadline after each renewal. */
  readonly renewals: Stream.Stream<Deadline>
  /** Completes when any of the locks is lost. */
  readonly lost: Effect.Effect<void>
  /** Completes when a revocation notice with a grace period arrives for any of the locks. */
  readonly noticed: Effect.Effect<void>
  /**
   * Why the command was stopped, if it was: the lock was lost, the progress timeout elapsed, the grace period of a
   * revocation notice ran out, or the lock was force-released without a grace period.
   */
  readonly why: Effect.Effect<"lost" | "silent" | "freed" | "taken">
  /** Prints the diagnosis of each lock that is lost or about to be, and reports it to the cluster. */
  readonly explainStop: Effect.Effect<void>
}

/** A command with its arguments. */
export type CommandLine = readonly [string, ...ReadonlyArray<string>]

/**
 * Runs the command and returns its exit code. Fails with a Holdfast exit code if the command could not run or had to be
 * stopped. If a termination signal arrives before the command starts, the caller must interrupt this effect.
 */
export const runUnderLease = Effect.fnUntraced(function*(
  lease: Lease,
  commandLine: CommandLine,
  signals: Signals,
  launching: Supervisor.Launching,
  noticeSignal: NodeJS.Signals = "SIGTERM"
) {
  const supervisor = yield* launching
  const deadline = yield* lease.deadline
  if (signals.isTerminating()) return yield* Effect.never
  signals.forwardTo(supervisor.signal)
  yield* Effect.addFinalizer(() => Effect.sync(() => signals.forwardTo(null)))
  const [command, ...args] = commandLine
  const env = { ...process.env, ...lease.env }
  supervisor.setDeadline(deadline)
  supervisor.start({ command, args, env, ignored: [...ignored] })
  yield* Effect.forkScoped(
    Stream.runForEach(lease.renewals, (deadline) => Effect.sync(() => supervisor.setDeadline(deadline)))
  )
  yield* Effect.forkScoped(Effect.andThen(lease.lost, Effect.sync(supervisor.kill)))
  yield* Effect.forkScoped(Effect.andThen(lease.noticed, Effect.sync(() => supervisor.signal(noticeSignal, true))))
  const outcome = yield* supervisor.outcome
  if (outcome._tag === "Survived") return yield* exitWithoutRelease(outcome.processes)
  if ("cause" in outcome && outcome.cause !== null) yield* lease.explainStop
  return yield* exitOf(outcome, command, yield* lease.why)
}, Effect.scoped)

/** Exits at once, because closing the caller's scope would release the locks while these processes still work. */
const exitWithoutRelease = (survivors: ReadonlyArray<string>): Effect.Effect<never> =>
  Effect.andThen(
    warn(escapeForTerminal(
      `cannot stop ${survivors.join(", ")}. The lock is not released, but it expires with its TTL: ` +
        "stop the command before another client acquires the lock"
    )),
    Effect.sync(() => process.exit(codes.lost))
  )

const exitOf = (
  outcome: Exclude<Supervisor.Outcome, { readonly _tag: "Survived" }>,
  command: string,
  why: "lost" | "silent" | "freed" | "taken"
): Effect.Effect<number, ExitWith> => {
  if (outcome._tag === "CannotRun") return cannotRun(command, outcome.errno)
  if (outcome._tag === "SupervisorLost") {
    return lockLostExit("the command's supervisor was killed, so the command was killed too")
  }
  if (outcome.cause !== null) {
    if (why === "silent") {
      return lockLostExit("the command did not touch $HOLDFAST_BEAT in time and was stopped; the lock is free")
    }
    if (why === "freed") {
      return lockLostExit("the lock was force-released, and the command was killed: it did not exit in time")
    }
    if (why === "taken") {
      return lockLostExit(
        "the lock was force-released without a grace period, and the command was stopped: another client may hold it"
      )
    }
    return lockLostExit("the lock was lost, and the command was stopped before another client could acquire the lock")
  }
  return Effect.succeed(outcome.signal === null ? outcome.code ?? 0 : codeOf(outcome.signal))
}

const lockLostExit = (message: string) => new ExitWith({ code: codes.lost, message })

const cannotRun = (command: string, errno: string) =>
  errno === "ENOENT"
    ? new ExitWith({ code: codes.notFound, message: `${command}: not found` })
    : new ExitWith({ code: codes.cannotRun, message: `${command}: cannot be run (${errno})` })
