/**
 * Reads the CPU time of processes from Linux's /proc. CPU time per operation is much less sensitive to other load than
 * latency is.
 */
import { readFileSync } from "node:fs"

/**
 * Returns a process's user plus system time in microseconds, or null if there is no /proc or the process has exited.
 */
const cpuMicros = (pid: number, withChildren: boolean): number | null => {
  try {
    // The parenthesized name may contain spaces, so fields are counted after it. The times are fields 14 to 17.
    const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").at(-1)?.split(" ") ?? []
    return fields.slice(11, withChildren ? 15 : 13).reduce((sum, ticks) => sum + Number(ticks), 0) * microsPerTick
  } catch {
    return null
  }
}

/** Linux always reports times to user space in ticks of 10 ms. */
const microsPerTick = 10_000

/**
 * Returns the total CPU time of the processes, or null if the time of any process is unknown. `withChildren` adds the
 * time of their children that have exited.
 */
export const cpuMicrosOf = (pids: ReadonlyArray<number>, withChildren = false): number | null => {
  let sum = 0
  for (const pid of pids) {
    const micros = cpuMicros(pid, withChildren)
    if (micros === null) return null
    sum += micros
  }
  return sum
}
