/**
 * The `holdfast` command as a separate process, started as users start it. When its scope closes, the process has
 * ended, even if the test fails.
 */
import { Deferred, Effect } from "effect"
import { spawn } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { compileCache, launcher } from "./Program.ts"
import { until } from "./Until.ts"

export interface Ended {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface Holdfast {
  readonly pid: number
  readonly stdout: () => string
  readonly stderr: () => string
  /** Waits until the process has exited and all its output has been read. */
  readonly ended: Effect.Effect<Ended>
  readonly kill: (signal: NodeJS.Signals) => Effect.Effect<void>
  readonly closeStdin: Effect.Effect<void>
  /** Closes the read end of its output, as if the reader had died. */
  readonly closeOutput: Effect.Effect<void>
}

export interface Options {
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
  /** A wrapper command that execs the process, to start it in another environment. */
  readonly within?: ReadonlyArray<string>
  /** A Node binary and launcher to use instead of those of the tests. */
  readonly program?: readonly [node: string, launcher: string]
}

/**
 * The environment of a user's shell, without the settings of the test run, and with a compile cache: compiling modules
 * dominates a node's startup time.
 */
const environment = (): NodeJS.ProcessEnv => {
  const inherited = Object.entries(process.env).filter(([name]) =>
    !name.startsWith("HOLDFAST_") && !/^(NODE_OPTIONS|FORCE_COLOR)$/.test(name)
  )
  return { NODE_COMPILE_CACHE: compileCache, ...Object.fromEntries(inherited) }
}

export const run = (
  args: ReadonlyArray<string>,
  { cwd, env, program = [process.execPath, launcher], within = [] }: Options = {}
) =>
  Effect.acquireRelease(
    Effect.sync((): Holdfast => {
      const [command = "", ...rest] = [...within, ...program, ...args]
      const child = spawn(command, rest, { cwd, env: { ...environment(), ...env } })
      const ended = Deferred.makeUnsafe<Ended>()
      const output = { stdout: "", stderr: "" }
      child.stdout.setEncoding("utf8").on("data", (text: string) => output.stdout += text)
      child.stderr.setEncoding("utf8").on("data", (text: string) => output.stderr += text)
      child.on("close", (code, signal) => Deferred.doneUnsafe(ended, Effect.succeed({ code, signal })))
      return {
        pid: child.pid ?? 0,
        stdout: () => output.stdout,
        stderr: () => output.stderr,
        ended: Deferred.await(ended),
        kill: (signal) => Effect.sync(() => void child.kill(signal)),
        closeStdin: Effect.sync(() => void child.stdin.end()),
        closeOutput: Effect.sync(() => {
          child.stdout.destroy()
          child.stderr.destroy()
        })
      }
    }),
    ({ ended, kill }) => Effect.andThen(kill("SIGKILL"), ended)
  )

/** Runs a command to completion. */
export const runToEnd = Effect.fnUntraced(function*(args: ReadonlyArray<string>, options?: Options) {
  const holdfast = yield* run(args, options)
  const { code, signal } = yield* holdfast.ended
  return { code, signal, stdout: holdfast.stdout(), stderr: holdfast.stderr() }
}, Effect.scoped)

/** Waits for a line of stdout, but only while the process is running. */
export const untilPrints = (holdfast: Holdfast, words: RegExp) =>
  until(`stdout says ${words}`, Effect.sync(() => words.exec(holdfast.stdout()))).pipe(
    Effect.raceFirst(
      Effect.flatMap(
        holdfast.ended,
        ({ code, signal }) =>
          Effect.die(new Error(`ended with ${code ?? signal} before it said ${words}: ${holdfast.stderr()}`))
      )
    )
  )

/** Whether a process with this pid is running. A zombie does not count. */
export const isAlive = (pid: number): boolean => {
  try {
    process.kill(pid, 0)
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "utf8"))
  } catch (error) {
    return error instanceof Error && error.message.includes("/proc") && !existsSync("/proc/self")
  }
}

/** A wrapper command, for `within`, that appends the stderr of the process to a file. */
export const appendingStderrTo = (file: string) => ["sh", "-c", `exec "$@" 2>>"$0"`, file]
