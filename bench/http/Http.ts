/**
 * Runs the same HTTP load against a cluster and a bare echo server, interleaved, to separate the cost of Holdfast from
 * that of `HttpApi`.
 */
import { Console, Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import { freePorts } from "../../test/support/FreePorts.ts"
import * as Child from "../lib/Child.ts"
import { type Measured, ratio } from "../lib/Measured.ts"
import { evaluate, type Verdict } from "../lib/Verdict.ts"

/** The request to the load generator process. */
export interface RunRequest {
  readonly kind: "echo" | "locks"
  /** The HTTP ports of the servers. Connections are assigned to the ports round-robin. */
  readonly ports: ReadonlyArray<number>
  readonly connections: number
  readonly seconds: number
}

export type Figures = Omit<Measured, "cpuMicros">

export interface Options {
  readonly connections: number
  readonly seconds: number
  readonly runs: number
}

export const loads = ["echo", "leader", "all nodes"] as const

export type Results = { readonly [Load in typeof loads[number]]: Array<Measured> }

/** Interleaves the runs of all loads. Figures are per request. */
export const measure = Effect.fnUntraced(function*({ connections, runs, seconds }: Options) {
  const [echoPort = 0] = yield* freePorts(1)
  const echo = yield* Child.make(new URL("echo/main.ts", import.meta.url), [`${echoPort}`])
  const load = yield* Child.make(new URL("load/main.ts", import.meta.url), [])
  const nodes = yield* Cluster.make([1, 2, 3].map(() => Cluster.loopback))
  const { leader } = yield* Cluster.caughtUp(nodes)
  const pids = Cluster.pidsOf(nodes)
  const run = Effect.fnUntraced(function*(name: typeof loads[number], seconds: number) {
    const request: RunRequest = name === "echo"
      ? { kind: "echo", ports: [echoPort], connections, seconds }
      : { kind: "locks", ports: (name === "leader" ? [leader] : nodes).map(portOf), connections, seconds }
    const before = cpuMicrosOf(name === "echo" ? [echo.pid] : pids)
    const figures = yield* load.ask<Figures>(request)
    const after = cpuMicrosOf(name === "echo" ? [echo.pid] : pids)
    // The CPU time includes the warm-up second, which has the same request rate.
    const requests = figures.perSecond * (seconds + 1)
    return { ...figures, cpuMicros: before === null || after === null ? null : (after - before) / requests }
  })
  const results: Results = { "echo": [], "leader": [], "all nodes": [] }
  for (const name of loads) yield* run(name, warmUpSeconds)
  for (let round = 1; round <= runs; round++) {
    for (const name of loads) {
      const measured = yield* run(name, seconds)
      yield* Console.error(`${round}/${runs} HTTP, ${name}: ${measured.perSecond.toFixed(0)} requests/s`)
      results[name].push(measured)
    }
  }
  return results
}, Effect.scoped)

const portOf = ({ httpPort }: { readonly httpPort: number }) => httpPort

const warmUpSeconds = 4

/** Compares the leader with the echo server, because each is a single serving process. */
export const verdict = ({ echo, leader }: Results): Verdict =>
  evaluate(
    "HTTP, 32 connections: throughput / bare echo server",
    ratio(leader.map(({ perSecond }) => perSecond), echo.map(({ perSecond }) => perSecond)),
    { atLeast: 0.4 }
  )
