/**
 * `holdfast run`: runs a command while holding a lock. Even if the lock is lost, or a node or this process dies, the
 * command ends before another client can acquire the lock. The implementation is in `../run/`.
 */
import { Effect, Option, Result } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { remainingWait } from "../../client/LockOptionsValidation.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { notFound, notInTime } from "../ExitCodes.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import {
  expectedName,
  expectedRunKey,
  hasNoLineEnding,
  isRunKey,
  nameArgument,
  permitsFlag,
  resizeFlag,
  sharedFlag,
  takeBackFlag,
  takeFlag,
  waitFlag
} from "../flags/LockFlags.ts"
import { nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { warn } from "../output/Print.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { processLabelFlag, withClient } from "../requests/LockClientSetup.ts"
import { type Hold, hold, type HoldRequest } from "../run/HeldLocks.ts"
import { inherited } from "../run/InheritedDescriptors.ts"
import { missingInterpreterOf } from "../run/MissingInterpreter.ts"
import { completeRun, leftoversStopped, reportSkip, stoppedBeforeCompletion } from "../run/Once.ts"
import { type CommandLine, runUnderLease } from "../run/RunningCommand.ts"
import { codeOf, make as makeSignals, signalOf, type Signals } from "../run/Signals.ts"
import * as Supervisor from "../run/Supervisor.ts"

const flags = {
  nodes: nodesFlag,
  name: nameArgument.pipe(Argument.withDescription("The lock name; omit it if you use --lock")),
  locks: Flag.String("lock").pipe(
    Flag.withAlias("l"),
    Flag.withMetavar("name"),
    Flag.withDescription("A lock name; repeat the flag to hold several locks"),
    Flag.filter(hasNoLineEnding, expectedName),
    Flag.atLeast(0)
  ),
  once: Flag.String("once").pipe(
    Flag.withDescription("A run key, such as today's date: skip the command if it has already succeeded for this key"),
    Flag.withMetavar("key"),
    // `"$A $B"` with unset variables would be the same key for every run.
    Flag.filter((key) => key.trim() !== "" && isRunKey(key), expectedRunKey),
    Flag.optional
  ),
  ttl: durationFlag("ttl").pipe(
    Flag.withDescription("How long the lock stays held if this process dies (default 15s)"),
    Flag.withDefault(15_000)
  ),
  wait: waitFlag.pipe(
    Flag.withDescription("How long to wait for the lock; 0 does not wait (default: indefinitely, or 0 with --at-least)")
  ),
  conflictExitCode: Flag.Int("conflict-exit-code").pipe(
    Flag.withAlias("E"),
    Flag.filter((code) => code >= 0 && code <= 255, () => "an exit code from 0 to 255"),
    Flag.withDescription(`Exit code if the lock is held or --wait times out (default ${notInTime})`),
    Flag.withMetavar("code"),
    Flag.withDefault(notInTime)
  ),
  atLeast: durationFlag("at-least").pipe(
    Flag.withDescription("Minimum hold, even if the command exits earlier, as for a rate limit"),
    Flag.withDefault(0)
  ),
  shared: sharedFlag,
  permits: permitsFlag,
  take: takeFlag,
  resize: resizeFlag,
  takeBack: takeBackFlag,
  noticeSignal: Flag.String("notice-signal").pipe(
    Flag.withDescription("Signal sent to the command on a revocation notice (default SIGTERM)"),
    Flag.withMetavar("signal"),
    Flag.filterMap(signalOf, () => "a signal name such as SIGUSR1"),
    Flag.withDefault("SIGTERM" as const)
  ),
  signalGroup: Flag.Boolean("signal-group").pipe(
    Flag.withDescription("Send signals to the command's whole process group, for a script that traps them"),
    Flag.withDefault(false)
  ),
  progress: durationFlag("progress").pipe(
    Flag.withDescription("Stop the command if it does not touch the file $HOLDFAST_BEAT for this long"),
    Flag.optional
  ),
  label: processLabelFlag,
  quiet: Flag.Boolean("quiet").pipe(
    Flag.withAlias("q"),
    Flag.withDescription("Do not report that another client holds the lock, or has completed the run key"),
    Flag.withDefault(false)
  ),
  noKey: Flag.Boolean("no-key").pipe(
    Flag.withDescription("Remove Holdfast credentials from the command's environment"),
    Flag.withDefault(false)
  ),
  command: Argument.String("command").pipe(
    Argument.withDescription("The command and its arguments, run without a shell"),
    Argument.variadic({ min: 0 })
  )
}

/** Environment overrides for `--no-key`, which unset every variable that can contain credentials. */
const withoutKey = { HOLDFAST_KEY: undefined, HOLDFAST_KEY_FILE: undefined, HOLDFAST_CLUSTER_KEY_FILE: undefined }

const noCommand = "the command is missing: holdfast run NAME -- COMMAND"

type Options = Command.Command.Config.Infer<typeof flags>

export const run = Command.make("run", flags, (given) =>
  Effect.gen(function*() {
    const descriptors = inherited()
    const signals = yield* makeSignals
    const terminated = Effect.flatMap(
      signals.termination,
      (signal) => new ExitWith({ code: codeOf(signal), message: "" })
    )
    const [names, [command, ...args]] = splitLocksAndCommand(given)
    if (command === undefined) {
      return yield* new UsageError({ message: noCommand })
    }
    yield* rejectConflictWithOnce(given, names)
    const supervisor = yield* Supervisor.launch(descriptors)
    const held = Effect.flatMap(
      hold(yield* holdRequestOf(given, names)),
      (lease) => runJob(lease, [command, ...args], signals, supervisor, given)
    ).pipe(
      Effect.catchTag("AlreadyDone", (done) => Effect.as(given.quiet ? Effect.void : reportSkip(names[0]!, done), 0))
    )
    const withLocks = withClient(given.nodes, given.label, Effect.scoped(held), given.wait)
    const result = Effect.mapError(withLocks, withConflictCode(given))
    // Once the command is running, signals are forwarded to it instead.
    const code = yield* Effect.raceFirst(result, terminated)
    if (code !== 0) {
      return yield* new ExitWith({ code, message: "" })
    }
  }).pipe(Effect.scoped)).pipe(
    Command.withDescription("Run a command while holding a lock"),
    Command.withExamples([
      {
        command: "holdfast run nightly-report -- ./report.sh",
        description: "Run one at a time; other invocations wait"
      },
      {
        command: "holdfast run cron --wait 0 -- ./job.sh",
        description: "Skip this run if another is in progress (exit code 75)"
      },
      {
        command: "holdfast run nightly --once \"$(date +%F)\" -- ./job.sh",
        description: "Run once a day on one of several hosts; another takes over if it fails"
      }
    ])
  )

const rejectConflictWithOnce = ({ atLeast, once, permits, shared, take }: Options, names: ReadonlyArray<string>) => {
  const conflicts = {
    "several locks": new Set(names).size > 1,
    "--shared": shared,
    "--permits": permits > 1,
    "--take": take > 1,
    "--at-least": atLeast > 0
  }
  const [conflict] = Object.entries(conflicts).find(([, isGiven]) => isGiven) ?? []
  return Option.isNone(once) || conflict === undefined
    ? Effect.void
    : Effect.fail(new UsageError({ message: `--once cannot be combined with ${conflict}` }))
}

const holdRequestOf = Effect.fnUntraced(function*(given: Options, names: ReadonlyArray<string>) {
  const { atLeast, nodes, once, permits, progress, quiet, resize, shared, take, takeBack, ttl } = given
  const wait = waitOf(given)
  return {
    nodes,
    names,
    wait,
    waitLeft: yield* remainingWait({ wait: Option.getOrUndefined(wait) }),
    ttlMillis: ttl,
    progressMillis: Option.getOrUndefined(progress),
    options: {
      atLeast,
      permits,
      take,
      resize,
      takeBack: Option.getOrUndefined(takeBack),
      runKey: Option.getOrUndefined(once),
      mode: shared ? "shared" : "exclusive"
    },
    quiet
  } satisfies HoldRequest
})

/** Runs the command, and returns its exit code. The caller's scope releases the locks that this does not end. */
const runJob = Effect.fnUntraced(function*(
  { complete, finish, ...lease }: Hold,
  commandLine: CommandLine,
  signals: Signals,
  supervisor: Supervisor.Launching,
  given: Options
) {
  const hasRunKey = Option.isSome(given.once)
  const env = given.noKey ? { ...lease.env, ...withoutKey } : lease.env
  const options = { ...given, reportsStoppedSuccess: hasRunKey }
  const running = runUnderLease({ ...lease, env }, commandLine, signals, supervisor, options)
  const { code, hasLeftovers, wasStopped } = yield* explainNotFound(running, commandLine[0], given)
  if (hasRunKey && code === 0) {
    if (wasStopped) return yield* stoppedBeforeCompletion
    if (hasLeftovers) return yield* leftoversStopped
    yield* completeRun(complete, signals)
  } else if (!signals.causedFailure(code)) {
    // A scheduler retries a job that it has stopped, and a minimum hold would skip that retry.
    const kept = yield* finish
    if (code !== 0 && kept.length > 0) yield* printRetryHint(kept, given.atLeast)
  }
  return code
})

/** A host that waited for a minimum hold would repeat the job. Waiters for a semaphore have their own jobs. */
const waitOf = ({ atLeast, permits, wait }: Options): Option.Option<number> =>
  atLeast > 0 && permits === 1 ? Option.orElseSome(wait, () => 0) : wait

/** Explains exit code 127. It is the command's own code if the supervisor has started the command through a shell. */
const explainNotFound = (running: ReturnType<typeof runUnderLease>, command: string, { locks }: Options) =>
  Effect.flatMap(Effect.result(running), (result) => {
    const ended = Effect.fromResult(result)
    if (Result.merge(result).code !== notFound) return ended
    const fail = (message: string) => Effect.fail(new ExitWith({ code: notFound, message }))
    const missing = missingInterpreterOf(command)
    if (missing !== null) return fail(escapeForTerminal(missing))
    // In `run NAME --lock OTHER -- COMMAND`, NAME is parsed as the command.
    return Result.isFailure(result) && locks.length > 0
      ? fail(`${result.failure.message}. The first argument was run as the command: use one --lock for each lock`)
      : ended
  })

const withConflictCode = ({ conflictExitCode }: Options) => <E>(error: E): E | ExitWith =>
  error instanceof ExitWith && error.isConflict
    ? new ExitWith({ code: conflictExitCode, message: error.message })
    : error

/** Explains how to retry a failed command whose locks are still held because of `--at-least`. */
const printRetryHint = (names: ReadonlyArray<string>, atLeastMillis: number) =>
  warn(escapeForTerminal(
    `the command failed, and the lock is kept until ${duration(atLeastMillis)} after its grant. ` +
      `To run it again sooner: ${names.map((name) => `holdfast free ${JSON.stringify(name)}`).join("; ")}`
  ))

/** Separates lock names from the command. Without `--lock`, the first argument is the lock name. */
const splitLocksAndCommand = (
  { command, locks, name }: Options
): readonly [ReadonlyArray<string>, ReadonlyArray<string>] =>
  locks.length === 0 ? [[name], command] : [locks, [name, ...command]]
