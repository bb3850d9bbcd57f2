/**
 * Reads the resource usage of processes from Linux's /proc.
 */
import { Effect, Number as Num } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"

type Pids = ReadonlyArray<number>

/** The processes' total CPU usage during the next seconds, in percent of one core. */
export const cpuPercent = Effect.fnUntraced(function*(pids: Pids, seconds: number) {
  const [before, startedAt] = [cpuMicrosOf(pids), performance.now()]
  yield* Effect.sleep(seconds * 1_000)
  const after = cpuMicrosOf(pids)
  if (before === null || after === null) return yield* Effect.die(new Error("a measured process has exited"))
  return (after - before) / (performance.now() - startedAt) / 10
})

/** The processes' total resident memory and open file descriptors. */
export const footprintOf = (pids: Pids) => ({
  kilobytes: Num.sumAll(pids.map((pid) => numberIn(`/proc/${pid}/status`, /^VmRSS:\s+(\d+)/m))),
  descriptors: Num.sumAll(pids.map((pid) => readdirSync(`/proc/${pid}/fd`).length))
})

/** The TCP connections that all processes of this machine have accepted (`PassiveOpens`). */
export const acceptedConnections = (): number => numberIn("/proc/net/snmp", /^Tcp:(?: -?\d+){5} (\d+)/m)

const numberIn = (file: string, pattern: RegExp): number => Number(pattern.exec(readFileSync(file, "latin1"))![1])
