/**
 * Runs `child.main.ts` as a child process and reads its output. The process is killed when the scope closes.
 */
import { Effect, Queue, type Scope } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { createInterface } from "node:readline"
import type { Said } from "./child.main.ts"

export interface Child {
  /** The next line of output; undefined once the process has exited. */
  readonly next: Effect.Effect<Said | undefined>
  /** All remaining output. */
  readonly rest: Effect.Effect<ReadonlyArray<Said>>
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
  circumstances = `exec "$@"`
): Effect.Effect<Child, never, Scope.Scope> =>
  Effect.gen(function*() {
    const said = yield* Queue.unbounded<Said | undefined>()
    const command = [process.execPath, "--no-warnings", script, dataDir, mode]
    const child = yield* Effect.acquireRelease(
      Effect.sync(() => spawn("sh", ["-c", circumstances, "sh", ...command], { stdio: ["pipe", "pipe", "inherit"] })),
      killAndWait
    )
    const lines = createInterface({ input: child.stdout })
    lines.on("line", (line) => Queue.offerUnsafe(said, JSON.parse(line) as Said))
    lines.on("close", () => Queue.offerUnsafe(said, undefined))
    return { next: Queue.take(said), rest: takeRest(said), kill: killAndWait(child) }
  })

const killAndWait = (child: ChildProcess) =>
  Effect.callback<void>((resume) => {
    if (child.exitCode !== null || child.signalCode !== null) return resume(Effect.void)
    child.on("exit", () => resume(Effect.void))
    child.kill("SIGKILL")
  })

const takeRest = Effect.fnUntraced(function*(said: Queue.Dequeue<Said | undefined>) {
  const all: Array<Said> = []
  for (let next = yield* Queue.take(said); next !== undefined; next = yield* Queue.take(said)) all.push(next)
  return all
})
