/**
 * The `holdfast` command as a separate process, started as users start it. When its scope closes, the process has
 * ended, even if the test fails.
 */
import { Effect } from "effect"
import { existsSync, readFileSync } from "node:fs"
import { defaultTimeoutMillis, type Process, start } from "./Process.ts"
import { compileCache, launcher } from "./Program.ts"

export { untilPrints } from "./Process.ts"

export type Holdfast = Process

export interface Options {
  readonly cwd?: string
  readonly timeoutMillis?: number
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
  { env, program = [process.execPath, launcher], within = [], ...options }: Options = {}
) => start([...within, ...program, ...args], { ...options, env: { ...environment(), ...env } })

/** Runs a command to completion. */
export const runToEnd = Effect.fnUntraced(function*(args: ReadonlyArray<string>, options?: Options) {
  const holdfast = yield* run(args, { timeoutMillis: defaultTimeoutMillis, ...options })
  const { code, signal } = yield* holdfast.ended
  return { code, signal, stdout: holdfast.stdout(), stderr: holdfast.stderr() }
}, Effect.scoped)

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
