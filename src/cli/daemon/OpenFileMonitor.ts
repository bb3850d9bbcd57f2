/**
 * Warns when the process runs out of file descriptors. In that state, Node.js silently closes new connections, so
 * clients on all ports would otherwise be rejected with nothing in the log.
 */
import { Effect } from "effect"
import { closeSync, openSync } from "node:fs"
import { devNull } from "node:os"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"

/** Tests whether a file descriptor is available by opening a file. Returns the error code, or null on success. */
const probe = (): string | null => {
  try {
    closeSync(openSync(devNull, "r"))
    return null
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code ?? null
  }
}

const warnings: Readonly<Record<string, string>> = {
  EMFILE: "This process has too many open files, so new connections are closed on all ports. Raise the limit " +
    "(`ulimit -n`, or LimitNOFILE= in systemd) or reduce the number of clients",
  ENFILE: "This machine has too many open files, so new connections are closed on all ports. Raise fs.file-max or " +
    "find the process that is using them"
}

/** Checks for a free file descriptor every second. Warns once a minute while there is none, and logs the recovery. */
export const watch = (attempt: () => string | null = probe): Effect.Effect<never> => {
  let seconds = 0
  const check = Effect.suspend(() => {
    const warning = warnings[attempt() ?? ""]
    if (warning !== undefined) return seconds++ % 60 === 0 ? Effect.logWarning(warning) : Effect.void
    if (seconds === 0) return Effect.void
    seconds = 0
    return Effect.logInfo("File descriptors are available again: accepting new connections")
  })
  return Effect.forever(Effect.andThen(check, CoalescedTimers.pause(1_000)))
}
