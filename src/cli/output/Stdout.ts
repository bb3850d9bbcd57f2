/**
 * Flushes stdout and handles its errors. Node writes to pipes asynchronously, so a process that exits immediately would
 * lose whatever did not fit in the pipe's buffer.
 */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { fstatSync } from "node:fs"
import { ExitWith } from "../CommandErrors.ts"

const isReaderGone = (error: Error | null | undefined): boolean =>
  error !== null && error !== undefined && "code" in error && error.code === "EPIPE"

let fault: Error | null = null

/** Keeps output errors from crashing the process: a node must keep running when nothing reads its log. */
export const keepFaults = (): void => {
  process.stderr.on("error", () => {})
  process.stdout.on("error", (error: Error) => {
    if (!isReaderGone(error)) fault ??= error
  })
}

/**
 * Calls `done` once all output is flushed or has failed, with the first stdout error. A closed pipe is not an error:
 * the reader has all that it wanted.
 */
export const whenWritten = (done: (fault: Error | null) => void): void => {
  // A write's error is emitted after its callback.
  process.stdout.write("", () => process.stderr.write("", () => setImmediate(() => done(fault))))
}

/** Applies backpressure: waits while stdout's buffer is full. */
export const readerKeepsUp: Effect.Effect<void> = Effect.callback((resume) => {
  if (process.stdout.writableNeedDrain) whenWritten(() => resume(Effect.void))
  else resume(Effect.void)
})

/** 128 + SIGPIPE, which a shell reports for a program that wrote to a closed pipe. */
const readerGoneCode = 141

/** For commands that run indefinitely: fails silently when the reader closes stdout. */
export const untilReaderGone: Effect.Effect<never, ExitWith> = Effect.callback((resume) => {
  const end = () => resume(Effect.fail(new ExitWith({ code: readerGoneCode, message: "" })))
  const onError = (error: Error) => {
    if (isReaderGone(error)) end()
  }
  process.stdout.on("error", onError)
  const lookout = fstatSync(1).isFIFO() ? startLookout(end) : null
  return Effect.sync(() => {
    process.stdout.off("error", onError)
    lookout?.kill()
  })
})

/**
 * Node detects a closed pipe only at the next write, which may be hours away. GNU `tail` detects it immediately and
 * dies of SIGPIPE. With other implementations of `tail`, detection falls back to the next write.
 */
const startLookout = (end: () => void): ChildProcess => {
  const tail = spawn("tail", ["-f", `--pid=${process.pid}`, "/dev/null"], { stdio: ["ignore", "inherit", "ignore"] })
  tail.on("error", () => {})
  tail.on("exit", (_, signal) => {
    if (signal === "SIGPIPE") end()
  })
  return tail
}
