/**
 * Makes sure that a command's output reaches its reader. Node writes to a pipe in the background, so a process that
 * exits at once would lose what the pipe had no room for.
 */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { fstatSync } from "node:fs"
import { ExitWith } from "../CommandErrors.ts"

const isReaderGone = (error: Error | null | undefined): boolean =>
  error !== null && error !== undefined && "code" in error && error.code === "EPIPE"

let fault: Error | null = null

/** From now on an error of an output stream does not end the process: a node goes on if nobody reads its log. */
export const keepFaults = (): void => {
  process.stderr.on("error", () => {})
  process.stdout.on("error", (error: Error) => {
    if (!isReaderGone(error)) fault ??= error
  })
}

/**
 * Calls back when all output was written or can never be, with the error of stdout if there was one. If the reader
 * has closed the pipe, that is no error: it had what it wanted.
 */
export const whenWritten = (done: (fault: Error | null) => void): void => {
  // An error is reported after the callback of its write.
  process.stdout.write("", () => process.stderr.write("", () => setImmediate(() => done(fault))))
}

/** Waits for a slow reader if much output is pending. */
export const readerKeepsUp: Effect.Effect<void> = Effect.callback((resume) => {
  if (process.stdout.writableNeedDrain) whenWritten(() => resume(Effect.void))
  else resume(Effect.void)
})

/** The exit code that a shell shows for a program whose reader has gone: 128 plus the number of SIGPIPE. */
const readerGoneCode = 141

/** For commands that never end by themselves: fails without a message when the reader of stdout has gone. */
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
 * Node notices only at the next write that the reader of a pipe has gone, which may be hours later. GNU `tail`
 * notices at once, and ends by SIGPIPE. With another `tail` the next write has to show it.
 */
const startLookout = (end: () => void): ChildProcess => {
  const tail = spawn("tail", ["-f", `--pid=${process.pid}`, "/dev/null"], { stdio: ["ignore", "inherit", "ignore"] })
  tail.on("error", () => {})
  tail.on("exit", (_, signal) => {
    if (signal === "SIGPIPE") end()
  })
  return tail
}
