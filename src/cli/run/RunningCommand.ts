/**
 * Runs a command while a lock is held. The guardian runs the command, each renewal moves the guardian's deadline, and
 * signals are passed on. This ends when no process of the command is left; only then may the lock be released.
 *
 * The command never starts after the lock is lost or a signal has asked to end.
 */
import { Effect, Stream } from "effect"
import { ExitWith } from "../CommandErrors.ts"
import * as codes from "../ExitCodes.ts"
import { ignored } from "../process/IgnoredSignals.ts"
import type { Deadline } from "./Deadline.ts"
import { codeOf, type Signals } from "./Signals.ts"
import * as Guardian from "./Supervisor.ts"

/** The held lock, and for how long it is held. */
export interface Lease {
  /** The variables with which the command gets the lock's data; one that is undefined is not passed on. */
  readonly env: Readonly<Record<string, string | undefined>>
  readonly deadline: Effect.Effect<Deadline>
  /** Each later deadline, as renewals move it. */
  readonly renewals: Stream.Stream<Deadline>
  /** Succeeds when the lock is lost. */
  readonly lost: Effect.Effect<void>
  /** Succeeds when the lock is taken back. */
  readonly noticed: Effect.Effect<void>
  /**
   * Why the command was ended, if it was: the lock was lost, the work showed no progress, the command did not end in
   * time after a notice, or the lock was taken at once.
   */
  readonly why: Effect.Effect<"lost" | "silent" | "freed" | "taken">
}

/** A command with its arguments. */
export type CommandLine = readonly [string, ...ReadonlyArray<string>]

/**
 * Succeeds with the exit code of the command, and fails with another code if there is none. If a signal asks to end
 * before the command is started, the caller has to interrupt this.
 */
export const runUnder = Effect.fnUntraced(function*(
  lease: Lease,
  commandLine: CommandLine,
  signals: Signals,
  descriptors: ReadonlyArray<number> = [],
  noticeSignal: NodeJS.Signals = "SIGTERM"
) {
  const guardian = yield* Guardian.make(descriptors)
  const deadline = yield* lease.deadline
  if (signals.hasAsked()) return yield* Effect.never
  signals.passOn(guardian.signal)
  yield* Effect.addFinalizer(() => Effect.sync(() => signals.passOn(null)))
  const [command, ...args] = commandLine
  const env = { ...process.env, ...lease.env }
  guardian.setDeadline(deadline)
  guardian.start({ command, args, env, ignored: [...ignored] })
  yield* Effect.forkScoped(
    Stream.runForEach(lease.renewals, (deadline) => Effect.sync(() => guardian.setDeadline(deadline)))
  )
  yield* Effect.forkScoped(Effect.andThen(lease.lost, Effect.sync(guardian.kill)))
  yield* Effect.forkScoped(Effect.andThen(lease.noticed, Effect.sync(() => guardian.signal(noticeSignal))))
  const outcome = yield* guardian.outcome
  return yield* exitOf(outcome, command, yield* lease.why)
}, Effect.scoped)

const exitOf = (
  outcome: Guardian.Outcome,
  command: string,
  why: "lost" | "silent" | "freed" | "taken"
): Effect.Effect<number, ExitWith> => {
  if (outcome._tag === "CannotRun") return cannotRun(command, outcome.errno)
  if (outcome._tag === "GuardianLost") return lost("the guardian of the command was killed, and so was the command")
  if (outcome.cause !== null) {
    if (why === "silent") {
      return lost("the command did not touch $HOLDFAST_BEAT in time, and was ended; the lock is free")
    }
    if (why === "freed") return lost("the lock was taken back, and the command was killed: it did not end in time")
    if (why === "taken") {
      return lost("the lock was taken at once, and the command was ended: another client may have it")
    }
    return lost("the lock was lost, and the command was ended before another client can get the lock")
  }
  return Effect.succeed(outcome.signal === null ? outcome.code ?? 0 : codeOf(outcome.signal))
}

const lost = (message: string) => new ExitWith({ code: codes.lost, message })

const cannotRun = (command: string, errno: string) =>
  errno === "ENOENT"
    ? new ExitWith({ code: codes.notFound, message: `${command}: not found` })
    : new ExitWith({ code: codes.cannotRun, message: `${command}: cannot be run (${errno})` })
