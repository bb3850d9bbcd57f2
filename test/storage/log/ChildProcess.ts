/**
 * Runs `child.main.ts` as a child process and reads its output. The process is killed when the scope closes.
 */
import { Effect, Queue, type Scope } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { createInterface } from "node:readline"
import type { ChildReport } from "./child.main.ts"

export interface Child {
  /** The next line of output; undefined once the process has exited. */
  readonly next: Effect.Effect<ChildReport | undefined>
  /** All remaining output. */
  readonly rest: Effect.Effect<ReadonlyArray<ChildReport>>
  readonly kill: Effect.Effect<void>
}

const script = new URL("./child.main.ts", import.meta.url).pathname

/**
 * Starts the child process. An optional shell line wraps the command, for example to set a limit, with "$@" standing
 * for the command.
 */
export const startChild = (
  dataDir: string,
  mode: "hold" | "write" | "fill",
  shellWrapper = `exec "$@"`
): Effect.Effect<Child, never, Scope.Scope> =>
  Effect.gen(function*() {
    const output = yield* Queue.unbounded<ChildReport | undefined>()
    const command = [process.execPath, "--no-warnings", script, dataDir, mode]
    const child = yield* Effect.acquireRelease(
      Effect.sync(() => spawn("sh", ["-c", shellWrapper, "sh", ...command], { stdio: ["pipe", "pipe", "inherit"] })),
      killAndWait
    )
    const lines = createInterface({ input: child.stdout })
    lines.on("line", (line) => Queue.offerUnsafe(output, JSON.parse(line) as ChildReport))
    lines.on("close", () => Queue.offerUnsafe(output, undefined))
    return { next: Queue.take(output), rest: takeRest(output), kill: killAndWait(child) }
  })

const killAndWait = (child: ChildProcess) =>
  Effect.callback<void>((resume) => {
    if (child.exitCode !== null || child.signalCode !== null) return resume(Effect.void)
    child.on("exit", () => resume(Effect.void))
    child.kill("SIGKILL")
  })

const takeRest = Effect.fnUntraced(function*(output: Queue.Dequeue<ChildReport | undefined>) {
  const all: Array<ChildReport> = []
  for (let next = yield* Queue.take(output); next !== undefined; next = yield* Queue.take(output)) all.push(next)
  return all
})
