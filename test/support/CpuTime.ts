/**
 * Reads the CPU time of processes from Linux's /proc. CPU time per operation is much less sensitive to other load than
 * latency is.
 */
import { readFileSync } from "node:fs"

/**
 * Returns a process's user plus system time in microseconds, or null if there is no /proc or the process has exited.
 */
const cpuMicros = (pid: number): number | null => {
  try {
    // The parenthesized name may contain spaces, so fields are counted after it. The times are fields 14 and 15.
    const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").at(-1)?.split(" ") ?? []
    return (Number(fields[11]) + Number(fields[12])) * microsPerTick
  } catch {
    return null
  }
}

/** Linux always reports times to user space in ticks of 10 ms. */
const microsPerTick = 10_000

/** Returns the total CPU time of the processes, or null if the time of any process is unknown. */
export const cpuMicrosOf = (pids: ReadonlyArray<number>): number | null => {
  let sum = 0
  for (const pid of pids) {
    const micros = cpuMicros(pid)
    if (micros === null) return null
    sum += micros
  }
  return sum
}
