/**
 * Warns when this process cannot open more files. Each connection counts as a file. If there are too many, Node
 * closes new connections at once without telling the program, so clients would be refused silently on all ports.
 */
import { Effect } from "effect"
import { closeSync, openSync } from "node:fs"
import { devNull } from "node:os"
import * as Beat from "../../node/time/Beat.ts"

/** The system's error code if no file can be opened now; null if one can. */
const tryOne = (): string | null => {
  try {
    closeSync(openSync(devNull, "r"))
    return null
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code ?? null
  }
}

const warnings: Readonly<Record<string, string>> = {
  EMFILE: "This process can open no more files: new connections are closed, on all ports. Allow it more " +
    "(`ulimit -n`, LimitNOFILE= of systemd), or let fewer clients connect",
  ENFILE: "This machine can open no more files: new connections are closed, on all ports. Raise fs.file-max, or find " +
    "the process that has so many"
}

/** Tries each second. It warns when the problem begins and again each minute, and logs when it is over. */
export const watch = (attempt: () => string | null = tryOne): Effect.Effect<never> => {
  let seconds = 0
  const look = Effect.suspend(() => {
    const warning = warnings[attempt() ?? ""]
    if (warning !== undefined) return seconds++ % 60 === 0 ? Effect.logWarning(warning) : Effect.void
    if (seconds === 0) return Effect.void
    seconds = 0
    return Effect.logInfo("Files can be opened again: new connections are taken")
  })
  return Effect.forever(Effect.andThen(look, Beat.pause(1_000)))
}
