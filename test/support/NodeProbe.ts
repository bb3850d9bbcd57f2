/**
 * Reads a node's metrics, memory and CPU use, and times its startup.
 */
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { cpuMicrosOf } from "./CpuTime.ts"
import type { TestNode } from "./TestNode.ts"
import { until } from "./Until.ts"

/** Resident memory, in bytes, from Linux's /proc. */
export const residentBytes = (node: TestNode): number => {
  const [, kilobytes] = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${node.process().pid}/status`, "latin1")) ?? []
  return Number(kilobytes) * 1024
}

/** The value of a metric without labels. */
export const metric = (node: TestNode, name: string) =>
  Effect.map(
    Effect.promise(() =>
      fetch(`http://${node.host ?? "127.0.0.1"}:${node.httpPort}/metrics`).then((answer) => answer.text())
    ),
    (text) => Number(new RegExp(`^holdfast_${name} (\\S+)$`, "m").exec(text)?.[1])
  )

/** The node's utilization of one core over the next `seconds`. */
export const coreShare = Effect.fnUntraced(function*(node: TestNode, seconds: number) {
  const pids = [node.process().pid]
  const before = cpuMicrosOf(pids) ?? Number.NaN
  const since = performance.now()
  yield* Effect.sleep(seconds * 1000)
  return ((cpuMicrosOf(pids) ?? Number.NaN) - before) / 1000 / (performance.now() - since)
})

export interface Start {
  readonly millis: number
  /** The CPU time that the node used during startup. */
  readonly cpuMillis: number
}

/** Starts the node, and times it until it is ready and has applied `commitIndex`. */
export const start = Effect.fnUntraced(function*(node: TestNode, commitIndex: number) {
  const since = performance.now()
  yield* node.start
  const isReady = Effect.map(
    Effect.all([node.request("GET", "/readyz"), node.status]),
    ([ready, { lastApplied }]) => ready.status === 200 && lastApplied >= commitIndex ? true : null
  )
  yield* Effect.orDie(until(`${node.nodeId} has applied entry ${commitIndex}`, isReady, 120_000))
  const cpuMicros = cpuMicrosOf([node.process().pid]) ?? Number.NaN
  return { millis: performance.now() - since, cpuMillis: cpuMicros / 1000 } satisfies Start as Start
})
