/**
 * Runs `child.main.ts` as a child process and reads its output. The process is killed when the scope closes.
 */
import { Effect, Queue, type Scope } from "effect"
import { keepOnFailure } from "../../support/Logs.ts"
import { start } from "../../support/Process.ts"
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
    const onLine = (line: string) => Queue.offerUnsafe(output, JSON.parse(line) as ChildReport)
    const { ended, kill, stderr } = yield* start(["sh", "-c", shellWrapper, "sh", ...command], { onLine })
    yield* keepOnFailure("child", stderr)
    yield* Effect.forkScoped(Effect.andThen(ended, Queue.offer(output, undefined)))
    return { next: Queue.take(output), rest: takeRest(output), kill: Effect.tap(kill("SIGKILL"), ended) }
  })

const takeRest = Effect.fnUntraced(function*(output: Queue.Dequeue<ChildReport | undefined>) {
  const all: Array<ChildReport> = []
  for (let next = yield* Queue.take(output); next !== undefined; next = yield* Queue.take(output)) all.push(next)
  return all
})
