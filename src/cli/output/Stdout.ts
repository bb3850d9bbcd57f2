/**
 * Flushes stdout and handles its errors. Node writes to pipes asynchronously, so a process that exits immediately would
 * lose whatever did not fit in the pipe's buffer.
 */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { fstatSync } from "node:fs"
import { ExitWith } from "../CommandErrors.ts"

const isClosedPipe = (error: Error | null | undefined): boolean =>
  error !== null && error !== undefined && "code" in error && error.code === "EPIPE"

let stdoutError: Error | null = null

/** Keeps output errors from crashing the process: a node must keep running when nothing reads its log. */
export const captureErrors = (): void => {
  process.stderr.on("error", () => {})
  process.stdout.on("error", (error: Error) => {
    if (!isClosedPipe(error)) stdoutError ??= error
  })
}

/**
 * Calls `done` with the first stdout error, if any, once all output has been flushed or has failed. A closed pipe does
 * not count as an error, because the reader closed it deliberately.
 */
export const whenFlushed = (done: (stdoutError: Error | null) => void): void => {
  // A write's error is emitted after its callback.
  process.stdout.write("", () => process.stderr.write("", () => setImmediate(() => done(stdoutError))))
}

/** Applies backpressure: waits while stdout's buffer is full. */
export const awaitDrain: Effect.Effect<void> = Effect.callback((resume) => {
  if (process.stdout.writableNeedDrain) whenFlushed(() => resume(Effect.void))
  else resume(Effect.void)
})

/** The exit code after writing to a closed pipe: 128 + SIGPIPE, as a shell would report. */
const closedPipeCode = 141

/** Fails without a message when the reader closes stdout. Used to end commands that would otherwise run forever. */
export const failOnClosedPipe: Effect.Effect<never, ExitWith> = Effect.callback((resume) => {
  const end = () => resume(Effect.fail(new ExitWith({ code: closedPipeCode, message: "" })))
  const onError = (error: Error) => {
    if (isClosedPipe(error)) end()
  }
  process.stdout.on("error", onError)
  const pipeWatcher = fstatSync(1).isFIFO() ? watchPipe(end) : null
  return Effect.sync(() => {
    process.stdout.off("error", onError)
    pipeWatcher?.kill()
  })
})

/**
 * Detects a closed stdout pipe by running GNU `tail`, which notices immediately and dies of SIGPIPE. Node.js itself
 * would notice only at the next write, which may be hours away. That is also the fallback with a non-GNU `tail`.
 */
const watchPipe = (end: () => void): ChildProcess => {
  const tail = spawn("tail", ["-f", `--pid=${process.pid}`, "/dev/null"], { stdio: ["ignore", "inherit", "ignore"] })
  tail.on("error", () => {})
  tail.on("exit", (_, signal) => {
    if (signal === "SIGPIPE") end()
  })
  return tail
}
