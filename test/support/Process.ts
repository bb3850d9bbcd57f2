/**
 * Runs programs for tests and benchmarks. A process has exited when its scope closes, even if the test fails, and a
 * program that runs to completion has a timeout. The timers use real time, also under TestClock.
 */
import { Data, Deferred, Effect } from "effect"
import { type ChildProcessWithoutNullStreams, spawn, spawnSync, type SpawnSyncOptions } from "node:child_process"
import { accessSync, constants } from "node:fs"
import { basename, delimiter, resolve } from "node:path"
import { createInterface } from "node:readline"
import { keepOnFailure } from "./Logs.ts"
import { until } from "./Until.ts"

/** A program and its arguments. */
export type Command = ReadonlyArray<string>

export interface Options {
  readonly cwd?: string | undefined
  /** The whole environment. The default is the environment of this process. */
  readonly env?: NodeJS.ProcessEnv
  readonly uid?: number
  readonly gid?: number
  /** Starts a process group, so that signals also reach the program's children. */
  readonly detached?: boolean
  /** The signal that stops the process when the scope closes. The default is SIGKILL. */
  readonly stopSignal?: NodeJS.Signals
  /** Stops the process after this time. The default is ten minutes for a program that runs to completion. */
  readonly timeoutMillis?: number
  /** Receives each line of the standard output, which is then not kept. */
  readonly onLine?: (line: string) => void
}

export interface Ended {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface Process {
  readonly pid: number
  readonly stdout: () => string
  /** Also reports a timeout, or that the program could not be started. */
  readonly stderr: () => string
  /** Waits until the process has exited and all its output has been read. */
  readonly ended: Effect.Effect<Ended>
  readonly kill: (signal: NodeJS.Signals) => Effect.Effect<void>
  readonly write: (input: string) => Effect.Effect<void>
  readonly closeStdin: Effect.Effect<void>
  /** Closes the read end of its output, as if the reader had died. */
  readonly closeOutput: Effect.Effect<void>
}

export const defaultTimeoutMillis = 600_000

/** How long a stopped process, or a child that has inherited its output, can delay the end of the scope. */
const stopTimeoutMillis = 10_000

const sendSignal = (child: ChildProcessWithoutNullStreams, { detached }: Options, signal: NodeJS.Signals): void => {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  if (detached) process.kill(-child.pid, signal)
  else child.kill(signal)
}

const launch = ([program = "", ...args]: Command, options: Options) => {
  const { onLine, stopSignal = "SIGKILL", timeoutMillis, ...spawnOptions } = options
  const child = spawn(program, args, spawnOptions)
  const ended = Deferred.makeUnsafe<Ended>()
  let [stdout, stderr] = ["", ""]
  if (onLine) createInterface({ input: child.stdout }).on("line", onLine)
  else child.stdout.setEncoding("utf8").on("data", (text: string) => stdout += text)
  child.stderr.setEncoding("utf8").on("data", (text: string) => stderr += text)
  // A program may exit without reading its input.
  child.stdin.on("error", () => {})
  child.on("error", ({ message }) => stderr += message)
  child.on("close", (code, signal) => Deferred.doneUnsafe(ended, Effect.succeed({ code, signal })))
  const closeOutput = () => [child.stdout, child.stderr].forEach((stream) => stream.destroy())
  const unlessEndedIn = (millis: number, action: () => void) => {
    const timer = setTimeout(action, millis)
    child.on("close", () => clearTimeout(timer))
  }
  const stop = () => {
    if (Deferred.isDoneUnsafe(ended)) return
    sendSignal(child, options, stopSignal)
    unlessEndedIn(stopTimeoutMillis, () => {
      sendSignal(child, options, "SIGKILL")
      closeOutput()
    })
  }
  if (timeoutMillis !== undefined) {
    unlessEndedIn(timeoutMillis, () => {
      stderr += `\n${program} timed out after ${timeoutMillis} ms`
      stop()
    })
  }
  const running: Process = {
    pid: child.pid ?? 0,
    stdout: () => stdout,
    stderr: () => stderr,
    ended: Deferred.await(ended),
    kill: (signal) => Effect.sync(() => sendSignal(child, options, signal)),
    write: (input) => Effect.sync(() => void child.stdin.write(input)),
    closeStdin: Effect.sync(() => void child.stdin.end()),
    closeOutput: Effect.sync(closeOutput)
  }
  return { running, stop: Effect.andThen(Effect.sync(stop), running.ended) }
}

/** Runs a program until it exits or the scope closes. */
export const start = (command: Command, options: Options = {}) =>
  Effect.acquireRelease(Effect.sync(() => launch(command, options)), ({ stop }) => stop).pipe(
    Effect.map(({ running }) => running)
  )

export interface ProgramResult {
  /** 1 if a signal ended the program. */
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Writes the last input of a process, and waits until the process exits. */
export const finish = Effect.fnUntraced(function*(running: Process, input = ""): Effect.fn.Return<ProgramResult> {
  yield* running.write(input)
  yield* running.closeStdin
  const { code } = yield* running.ended
  return { code: code ?? 1, stdout: running.stdout(), stderr: running.stderr() }
})

/** Runs a program to completion, by default in `/`, which every user may enter. */
export const runProgram = (program: string, args: ReadonlyArray<string>, input = "", options: Options = {}) =>
  start([program, ...args], { cwd: "/", timeoutMillis: defaultTimeoutMillis, ...options }).pipe(
    Effect.flatMap((running) => finish(running, input)),
    Effect.scoped
  )

export class CommandFailed extends Data.TaggedError("CommandFailed")<{ readonly message: string }> {}

/** Runs a program that must succeed, and returns its standard output. The error includes all output. */
export const outputOf = Effect.fnUntraced(function*(command: Command, options?: Options) {
  const { code, stderr, stdout } = yield* runProgram(command[0]!, command.slice(1), "", options)
  if (code === 0) return stdout
  return yield* new CommandFailed({ message: `${command.join(" ")} exited with ${code}:\n${stdout}${stderr}` })
})

/** Runs a short program in synchronous code. Vitest cannot time out a blocked test, so the limit is two minutes. */
export const runSync = (program: string, args: ReadonlyArray<string>, options?: SpawnSyncOptions) =>
  spawnSync(program, args, { timeout: 120_000, killSignal: "SIGKILL", ...options, encoding: "utf8" })

/** The synchronous form of `outputOf`. */
export const outputSync = (program: string, args: ReadonlyArray<string>): string => {
  const { error, status, stderr, stdout } = runSync(program, args)
  if (status === 0) return stdout
  throw error ??
    new CommandFailed({ message: `${program} ${args.join(" ")} exited with ${status}:\n${stdout}${stderr}` })
}

/** Returns `outputOf` for the commands of one directory. */
export const runIn = (cwd: string, variables: NodeJS.ProcessEnv = {}) => (...command: Command) =>
  outputOf(command, { cwd, env: { ...process.env, ...variables } })

/** Polls like `until`, but dies as soon as the process has exited and the condition does not hold. */
const untilOrExit = <A, E>(running: Process, what: string, poll: Effect.Effect<A | null, E>, millisMax?: number) => {
  const afterExit = Effect.gen(function*() {
    const { code, signal } = yield* running.ended
    const last = yield* Effect.orElseSucceed(poll, () => null)
    return last ?? (yield* Effect.die(new Error(`exited with ${code ?? signal} before ${what}: ${running.stderr()}`)))
  })
  return Effect.raceFirst(until(what, poll, millisMax), afterExit)
}

/** Waits until the standard output matches. */
export const untilPrints = (running: Process, pattern: RegExp, millisMax?: number) =>
  untilOrExit(running, `stdout matches ${pattern}`, Effect.sync(() => pattern.exec(running.stdout())), millisMax)

/** Runs a server until the scope closes, and waits until `isUp` holds. A failure keeps the server's log. */
export const serve = Effect.fnUntraced(function*<E>(
  program: string,
  args: ReadonlyArray<string>,
  isUp: Effect.Effect<boolean, E>,
  options: Options = {}
) {
  // Unlike SIGKILL, SIGQUIT lets a server stop its worker processes.
  const server = yield* start([program, ...args], { cwd: "/", stopSignal: "SIGQUIT", ...options })
  yield* keepOnFailure(basename(program), () => server.stdout() + server.stderr())
  yield* Effect.orDie(untilOrExit(server, `${program} responds`, Effect.map(isUp, (up) => up || null), 180_000))
  return server
})

/** Returns the first match on the PATH, in the directories of daemons, or in the given directories. */
export const find = (program: string, elsewhere: ReadonlyArray<string> = []): string | null =>
  [...(process.env["PATH"] ?? "").split(delimiter), "/usr/local/sbin", "/usr/sbin", ...elsewhere]
    .map((directory) => resolve(directory, program))
    .find(isExecutable) ?? null

const isExecutable = (path: string): boolean => {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}
