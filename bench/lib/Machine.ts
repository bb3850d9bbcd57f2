/**
 * Describes the machine and its CPU utilization, so that each measurement can report its conditions. A benchmark can
 * wait a limited time for the machine to become idle.
 */
import { Effect, Number as Num } from "effect"
import { existsSync, readFileSync } from "node:fs"
import { cpus, loadavg, totalmem } from "node:os"

export interface Machine {
  readonly cpu: string
  readonly cores: number
  readonly memoryGiB: number
  readonly node: string
}

export const machine = (): Machine => ({
  cpu: cpus()[0]?.model ?? "unknown",
  cores: cpus().length,
  memoryGiB: Math.round(totalmem() / 2 ** 30),
  node: process.version
})

/** The one-minute load average. */
export const load = (): number => loadavg()[0] ?? Number.NaN

/** The ticks of all CPUs since the boot, from `user` to `steal`. Only Linux reports them. */
const ticks = (): ReadonlyArray<number> =>
  existsSync("/proc/stat") ? readFileSync("/proc/stat", "utf8").split(/\s+/, 9).slice(1).map(Number) : []

/** Returns a function for the percentage of CPU time that the hypervisor has withheld since this call. */
export const measureSteal = (): () => number | undefined => {
  const before = ticks()
  return () => {
    const spent = ticks().map((count, at) => count - before[at]!)
    const [steal, total] = [spent.at(-1), Num.sumAll(spent)]
    return steal === undefined || total === 0 ? undefined : Num.round(100 * steal / total, 1)
  }
}

interface Counters {
  readonly idle: number
  readonly total: number
}

const counters = (): Counters => {
  const times = cpus().map(({ times: { idle, irq, nice, sys, user } }) => ({
    idle,
    total: idle + irq + nice + sys + user
  }))
  const sum = (of: (one: Counters) => number) => times.reduce((all, one) => all + of(one), 0)
  return { idle: sum(({ idle }) => idle), total: sum(({ total }) => total) }
}

/** The utilization of all CPUs over the next `millis`, from 0 to 1. */
const busyDuring = (millis: number): Effect.Effect<number> =>
  Effect.gen(function*() {
    const before = counters()
    yield* Effect.sleep(millis)
    const after = counters()
    const total = after.total - before.total
    return total === 0 ? 0 : 1 - (after.idle - before.idle) / total
  })

const windowMillis = 250
const idleThreshold = 0.35
const waitMillisMax = 2_000

/** Waits until the machine is idle or a timeout elapses, and returns the last measured CPU utilization. */
export const quiet: Effect.Effect<number> = Effect.gen(function*() {
  let busy = 1
  for (let waited = 0; waited < waitMillisMax && busy > idleThreshold; waited += windowMillis) {
    busy = yield* busyDuring(windowMillis)
  }
  return busy
})
