/**
 * Measures the memory and the idle CPU of Holdfast's nodes and of etcd's, on Linux. Both clusters run at the same time.
 */
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import { Etcd } from "./etcd/Etcd.ts"
import * as Holdfast from "./holdfast/Holdfast.ts"
import * as Network from "./Network.ts"
import { loads } from "./Peers.ts"
import type { System } from "./System.ts"

/** Each figure is the mean of the three nodes. */
export interface Row {
  readonly system: string
  readonly idleCpuPercent: number
  readonly idleMegabytes: number
  readonly loadedMegabytes: number
}

/** V8 returns the memory that the startup has used within this time. */
const settleSeconds = 120
const idleSeconds = 15
export const loadSeconds = 20

const megabytesOf = ({ pids }: System): number => {
  const kibibytes = pids.map((pid) => Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "latin1"))![1]))
  return kibibytes.reduce((sum, one) => sum + one) * 1_024 / 1e6 / pids.length
}

const measureIdle = Effect.fnUntraced(function*(system: System) {
  yield* Effect.sleep(settleSeconds * 1_000)
  const before = cpuMicrosOf(system.pids)!
  yield* Effect.sleep(idleSeconds * 1_000)
  const cpuSeconds = (cpuMicrosOf(system.pids)! - before) / 1e6 / system.pids.length
  return { idleCpuPercent: 100 * cpuSeconds / idleSeconds, idleMegabytes: megabytesOf(system) }
})

export const measure = Effect.gen(function*() {
  const network = yield* Network.make(0)
  const systems = [(yield* Holdfast.start(network, ["typescript"]))[0]!, (yield* Etcd.make(network))[0]!]
  const idle = yield* Effect.forEach(systems, measureIdle, { concurrency: "unbounded" })
  return yield* Effect.forEach(
    systems,
    (system, at) =>
      Effect.map(system.run({ ...loads.fleet, seconds: loadSeconds }), (): Row => ({
        system: system.version ?? system.name,
        ...idle[at]!,
        loadedMegabytes: megabytesOf(system)
      }))
  )
}).pipe(Effect.scoped)

export const headOf = (seconds: number): ReadonlyArray<string> => [
  "per node",
  "idle CPU, of one core",
  "idle memory",
  `memory after ${seconds} s with 256 clients`
]

export const cellsOf = ({ idleCpuPercent, idleMegabytes, loadedMegabytes, system }: Row): ReadonlyArray<string> => [
  system,
  `${idleCpuPercent.toFixed(1)}%`,
  `${idleMegabytes.toFixed(0)} MB`,
  `${loadedMegabytes.toFixed(0)} MB`
]
