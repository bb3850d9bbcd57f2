/**
 * A Node child process that handles one request at a time over its IPC channel. It is killed when the scope closes.
 */
import { Effect } from "effect"
import { type ChildProcess, fork } from "node:child_process"
import { fileURLToPath } from "node:url"

export interface Child {
  readonly pid: number
  /** Sends a request and waits for the response. The response type is not validated. */
  readonly ask: <Answer>(what: object) => Effect.Effect<Answer>
}

/** Starts the process and waits for its first message, which signals that it is ready. */
export const make = Effect.fnUntraced(function*(
  module: URL,
  args: ReadonlyArray<string>,
  env: Readonly<Record<string, string>> = {}
) {
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => fork(fileURLToPath(module), args, { env: { ...process.env, ...env } })),
    (child) => Effect.sync(() => void child.kill("SIGKILL"))
  )
  yield* responseOf(child)
  return {
    pid: child.pid ?? 0,
    ask: <Answer>(what: object) =>
      Effect.suspend(() => {
        child.send(what)
        return responseOf(child)
      }) as Effect.Effect<Answer>
  } satisfies Child as Child
})

const responseOf = (child: ChildProcess): Effect.Effect<unknown> =>
  Effect.callback((resume) => {
    const onResponse = (answer: unknown) => {
      child.off("exit", ended)
      resume(Effect.succeed(answer))
    }
    const ended = () => resume(Effect.die(new Error("a benchmark process exited unexpectedly")))
    child.once("message", onResponse)
    child.once("exit", ended)
  })
