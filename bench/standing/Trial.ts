/**
 * Runs one scenario on a new cluster: established holders connect, the fleet arrives, the steady state is measured,
 * and the fault follows. The nodes share one core and the clients another, so that neither starves the other.
 */
import { Effect } from "effect"
import { loopback } from "../../test/support/Cluster.ts"
import type { Command } from "../../test/support/Process.ts"
import * as HAProxy from "../../test/support/servers/HAProxy.ts"
import * as Fleet from "./Fleet.ts"
import type { Scenario } from "./Scenarios.ts"
import { clientsCore, nodesCore, type SystemName, systems, termOf } from "./Systems.ts"
import { acceptedConnections, cpuPercent, footprintOf } from "./Usage.ts"

export interface Options {
  readonly system: SystemName
  /** The `bin/holdfast.js` of Holdfast's nodes. */
  readonly launcher: string
  readonly program: Command
  readonly clients: number
  /** The clients that start per second in a ramp. */
  readonly rate: number
  /** The duration of the steady state. */
  readonly seconds: number
  readonly drainSeconds: number
}

export interface Figures {
  /** From the first arrival until every lock has been granted; null if that did not happen. */
  readonly servedSeconds: number | null
  /** Under overload, the rate at which clients were served, as a fraction of the best rate. */
  readonly shareOfBestRate: number | null
  /** The successful periodic calls per client from the fault on. Null if the scenario has none. */
  readonly faultCalls: number | null
  readonly failed: number
  readonly lost: number
  readonly establishedLost: number
  /** New terms before the fault, and from the fault on. */
  readonly elections: number
  readonly faultElections: number
  /** Connections opened per client before the fault, and from the fault on. */
  readonly connections: number
  readonly faultConnections: number
  readonly nodesCpuPercent: number
  readonly clientsCpuPercent: number
  readonly nodeMegabytes: number
  readonly connectionKilobytes: number
}

const ttlSeconds = 15
const established: Fleet.Arrival = { clients: 100, clientsPerLock: 1, perSecond: 30, concurrency: 100, callSeconds: 0 }

/** Long enough for clients to open their spare connections. */
const settle = Effect.sleep("12 seconds")

/** Starts the nodes, the load balancer if any, and the established holders. */
const prepare = Effect.fnUntraced(function*(options: Options, hasBalancer = false) {
  // Earlier releases would reject the flag, but ignore the variable.
  const within = [...nodesCore, "env", `HOLDFAST_SHUTDOWN_DRAIN_MILLIS=${1_000 * options.drainSeconds}`]
  const system = yield* systems[options.system]({ ...loopback, within, launcher: options.launcher })
  const { certificate, key, members } = system
  const upstreams = members.map(({ address }) => address)
  const connectionsMax = 4 * (options.clients + established.clients)
  const balancer = hasBalancer
    ? yield* HAProxy.startRestartable({ upstreams, mode: "tcp", connectionsMax, within: clientsCore })
    : null
  const urls = (balancer === null ? upstreams : [balancer.address]).map((address) => `https://${address}`)
  const startFleet = (prefix: string, arrival: Fleet.Arrival) =>
    Fleet.start([...clientsCore, ...options.program], { ...arrival, urls, certificate, prefix, ttlSeconds }, key)
  const holders = yield* startFleet("bench/established", established)
  if ((yield* holders.untilServed) === null) return yield* Effect.die(new Error("the first holders were not served"))
  yield* settle
  return { system, holders, startFleet, restartBalancer: balancer?.restart ?? Effect.void }
})

/** The clients served per second if enough arrive to keep the nodes busy, but too few to form a backlog. */
const measureBestRate = Effect.fnUntraced(function*(options: Options) {
  const { clients } = options
  const { startFleet } = yield* prepare(options)
  const fleet = yield* startFleet("bench/fleet", { ...established, clients, perSecond: 0, concurrency: 64 })
  return clients / ((yield* fleet.untilServed) ?? (yield* Effect.die(new Error("the fleet is too large to be served"))))
}, Effect.scoped)

export const run = Effect.fnUntraced(function*(options: Options, scenario: Scenario) {
  const { clients, rate, seconds } = options
  const { arrival, callSeconds = 0, clientsPerLock, fault, hasBalancer = false } = scenario
  const bestRate = arrival === "overload" ? yield* measureBestRate(options) : 0
  const perSecond = { ramp: rate, simultaneous: 0, overload: 2 * bestRate }[arrival]
  const { holders, restartBalancer, startFleet, system } = yield* prepare(options, hasBalancer)
  const pids = system.members.map(({ pid }) => pid())
  // A connection through the load balancer is accepted twice.
  const totals = Effect.map(
    termOf(system.members),
    (term) => ({ term, opened: acceptedConnections() / (hasBalancer ? 2 : 1) })
  )

  const before = { ...footprintOf(pids), ...yield* totals }
  const fleet = yield* startFleet("bench/fleet", {
    clients,
    clientsPerLock,
    perSecond,
    concurrency: clients,
    callSeconds
  })
  const servedSeconds = yield* fleet.untilServed
  yield* settle
  const cpu = yield* Effect.all(
    { nodesCpuPercent: cpuPercent(pids, seconds), clientsCpuPercent: cpuPercent([holders.pid, fleet.pid], seconds) },
    { concurrency: "unbounded" }
  )
  const steady = { ...footprintOf(pids), ...yield* totals, calls: fleet.counts().calls }
  // By the end of the delay, every lease from before the fault has been renewed or has expired.
  const after = fault === undefined
    ? steady
    : yield* Effect.andThen(fault(system, restartBalancer), Effect.delay(totals, (ttlSeconds + 10) * 1_000))
  return {
    servedSeconds,
    shareOfBestRate: bestRate === 0 || servedSeconds === null ? null : clients / servedSeconds / bestRate,
    faultCalls: callSeconds === 0 ? null : (fleet.counts().calls - steady.calls) / clients,
    failed: fleet.counts().failed,
    lost: fleet.counts().lost,
    establishedLost: holders.counts().lost,
    elections: steady.term - before.term,
    faultElections: after.term - steady.term,
    connections: (steady.opened - before.opened) / clients,
    faultConnections: (after.opened - steady.opened) / (clients + established.clients),
    ...cpu,
    nodeMegabytes: steady.kilobytes / 1_024 / pids.length,
    connectionKilobytes: (steady.kilobytes - before.kilobytes) / (steady.descriptors - before.descriptors)
  } satisfies Figures
}, Effect.scoped)
