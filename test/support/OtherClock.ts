/**
 * Skews a process's wall clock with libfaketime (Debian: `faketime`). Its timers and the clocks of other processes are
 * unaffected. Without libfaketime, the clock is not skewed.
 */
import { globSync } from "node:fs"
import { canRunPart, file } from "./Prerequisite.ts"

const pattern = "/usr/lib/*/faketime/libfaketime.so.1"

/** The prefix for the process's command line. */
export const offByDays = (days: number): ReadonlyArray<string> => {
  const [library = pattern] = globSync(pattern)
  const off = `FAKETIME=${days < 0 ? "" : "+"}${days}d`
  return canRunPart("a skewed wall clock", file(library))
    ? ["env", `LD_PRELOAD=${library}`, off, "FAKETIME_DONT_FAKE_MONOTONIC=1"]
    : []
}
