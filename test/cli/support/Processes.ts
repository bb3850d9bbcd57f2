/**
 * Finds a test's live processes in /proc, by a unique mark in their command lines.
 */
import { Effect } from "effect"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { runSync } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"

/** A unique argument for `sleep`, by which a test recognizes its own processes. */
export const newMark = (): string => `7${process.pid}.${String(++next).padStart(4, "0")}`

let next = 0

export interface Process {
  readonly pid: number
  readonly group: number
  /** Stopped by SIGSTOP. */
  readonly isStopped: boolean
  readonly command: string
}

/** All processes except zombies. */
const processes = (): ReadonlyArray<Process> =>
  readdirSync("/proc").map(Number).filter((pid) => pid > 0).flatMap((pid) => {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, "latin1")
      const [state = "", , group = ""] = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
      const command = readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ").trim()
      return /[ZXx]/.test(state) ? [] : [{ pid, group: Number(group), isStopped: state === "T", command }]
    } catch {
      return []
    }
  })

/** Runs a command under a UID without a passwd entry that can still read this test's files. Requires root. */
export const asNumber = "setpriv --reuid 12345 --inh-caps=+dac_override --ambient-caps=+dac_override"
export const canBeNumbered = runSync("sh", ["-c", `${asNumber} true`]).status === 0

export const hasProcFs = existsSync("/proc/self/stat")

/** The processes whose command line contains `mark`. */
export const marked = (mark: string): ReadonlyArray<Process> =>
  processes().filter(({ command }) => command.includes(mark))

/** Waits until exactly `count` processes have the mark. */
export const untilMarked = (mark: string, count: number) =>
  until(
    `${count} processes of ${mark}`,
    Effect.sync(() => {
      const found = marked(mark)
      return found.length === count ? found : null
    })
  )
