/**
 * Skews a process's wall clock with libfaketime (Debian: `faketime`). Its timers and the clocks of other processes are
 * unaffected. Without libfaketime, the clock is not skewed.
 */
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"

const libraries = "/usr/lib"

const library = (): string | undefined =>
  existsSync(libraries)
    ? readdirSync(libraries).map((name) => join(libraries, name, "faketime", "libfaketime.so.1")).find(existsSync)
    : undefined

/** The prefix for the process's command line. */
export const offByDays = (days: number): ReadonlyArray<string> => {
  const path = library()
  const off = `FAKETIME=${days < 0 ? "" : "+"}${days}d`
  return path === undefined ? [] : ["env", `LD_PRELOAD=${path}`, off, "FAKETIME_DONT_FAKE_MONOTONIC=1"]
}
