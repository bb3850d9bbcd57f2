/**
 * Assembles the components of the node harness: nodes, fault injectors, clients with their network, and checkers. Each
 * component has its own random number generator.
 */
import { Effect } from "effect"
import { permitsMax } from "../../../src/sim/core/Workload.ts"
import { checkerOf } from "../../../src/sim/invariants/all.ts"
import * as ReplicatedClock from "../../../src/sim/invariants/ReplicatedClock.ts"
import { Holdings } from "../../../src/sim/MutualExclusionChecker.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { isReliable } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { AccessOperator, accounts, steadyAccount } from "./AccessOperator.ts"
import { isSecure, type Keyring } from "./ClientAuth.ts"
import { type ClientHost, ClientNetwork } from "./ClientNetwork.ts"
import { routes } from "./ClientTransports.ts"
import type { ComparisonChecker } from "./ComparisonChecker.ts"
import { runMutex } from "./EtcdProgram.ts"
import { GrantChecker } from "./GrantChecker.ts"
import { LeaseChecker } from "./LeaseChecker.ts"
import { runLibraryClient } from "./LibraryClient.ts"
import { NodeCluster } from "./NodeCluster.ts"
import { NodeFaults } from "./NodeFaults.ts"
import { NodeOperator } from "./NodeOperator.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"
import { NodeWorld } from "./NodeWorld.ts"
import { Oracle } from "./Oracle.ts"
import { Readers } from "./Readers.ts"
import { runPolling, runProgram } from "./RedisProgram.ts"
import { ReplicaAgreement } from "./ReplicaAgreement.ts"
import { runRevokedKeys } from "./RevokedKeyClient.ts"
import { type LeakedSession, runSessionless } from "./SessionlessClient.ts"
import { SimClock } from "./SimClock.ts"
import { runHolder, runWaiter, runWorker } from "./SteadyClients.ts"
import { TurnObserver } from "./TurnObserver.ts"
import type { ViolationLog } from "./ViolationLog.ts"
import type { VirtualTime } from "./VirtualTime.ts"

export interface Run {
  readonly scenario: NodeScenario
  readonly time: VirtualTime
  readonly recorder: SimRecorder
  readonly stats: NodeStats
  readonly violations: ViolationLog
  /** A path for real files, which is removed after the run. */
  readonly directory: string
}

export interface Checkers {
  readonly world: NodeWorld
  readonly turnObserver: TurnObserver
  readonly comparisons: ComparisonChecker
  readonly holdings: Holdings
  readonly leases: LeaseChecker
  readonly oracle: Oracle
  readonly grants: GrantChecker
}

export interface FaultContext extends Run, Checkers {
  readonly cluster: NodeCluster
  readonly network: ClientNetwork
  readonly keyring: Keyring
  readonly now: VirtualTime["now"]
  readonly rng: Rng
}

export interface ProgramContext extends FaultContext {
  readonly host: ClientHost
  /** Sessions that have leaked to other clients. */
  readonly leaked: Array<LeakedSession>
  readonly isClosing: () => boolean
}

export type NodeHarness = Effect.Success<ReturnType<typeof setUp>>

export const setUp = Effect.fnUntraced(function*(run: Run) {
  const { scenario, stats, time: { now }, violations } = run
  const rng = new Rng(scenario.seed)
  const checkers = checkersOf(run)
  const cluster = new NodeCluster(
    { ...run, ...checkers, network: yield* MemoryNetwork, rng: rng.fork() },
    yield* Effect.context()
  )
  const network = new ClientNetwork({ ...run, cluster, rng: rng.fork() })
  const context: FaultContext = { ...run, ...checkers, cluster, network, keyring: new Map(), now, rng }
  return {
    ...context,
    operator: new NodeOperator(cluster, scenario, stats, rng.fork()),
    faults: new NodeFaults({ ...context, rng: rng.fork() }),
    readers: new Readers(cluster, checkers.oracle, scenario, stats, rng.fork()),
    administrator: new AccessOperator({ ...context, rng: rng.fork() }),
    agreement: new ReplicaAgreement(cluster, violations),
    programs: scenario.isIdle ? [] : programsOf(context)
  }
})

const checkersOf = ({ recorder, scenario, time: { now }, violations }: Run): Checkers => {
  const world = new NodeWorld(now)
  // A leader continues from a clock value that is a little old.
  const clock = ReplicatedClock.make(world, scenario.clockSpread, 2)
  const turnObserver = new TurnObserver(checkerOf(world, [clock]), violations, recorder)
  const holdings = new Holdings(now, isReliable(scenario), scenario.clients.powerRate > 0 ? permitsMax : 1)
  const leases = new LeaseChecker(violations, now)
  const oracle = new Oracle({ violations, holdings, leases, clock, world })
  const grants = new GrantChecker(oracle, violations)
  return { world, turnObserver, comparisons: turnObserver.comparisons, holdings, leases, oracle, grants }
}

type Program = (context: ProgramContext) => Effect.Effect<void>

const times = (count: number, program: Program): ReadonlyArray<Program> => Array.from({ length: count }, () => program)

/** Returns the client programs of a run, each on its own machine. */
const programsOf = (context: FaultContext) => {
  const { cluster, rng, scenario, time } = context
  const { clients: { count }, scope, seed } = scenario
  const shared = { ...context, leaked: [], isClosing: () => cluster.isOver }
  const group = (kind: string, programs: ReadonlyArray<Program>, traits: Partial<ClientHost> = {}) =>
    programs.map((program, at) => {
      const [name, clock] = [`${kind}${at + 1}`, SimClock.draw(time, scenario, rng)]
      // A client without an account has the permissions of `anonymous`.
      const account = isSecure(scenario) ? traits.account ?? accounts[at % 4] ?? null : null
      const host = { name, clock, isHealthy: false, hasFaultyBalancer: true, isPartitioned: false, ...traits, account }
      return { name, run: Effect.provideContext(program({ ...shared, host, rng: rng.fork() }), clock.context) }
    })
  const healthy = { account: steadyAccount, isHealthy: true, hasFaultyBalancer: false }
  const holders = (ttls: ReadonlyArray<number>, isIdle = false) =>
    ttls.map((ttl) => runHolder(rng.pick(coveredRoutes), ttl, isIdle))
  if (scope === "single") {
    return [
      ...group("idle", holders([5_000, 5_000, 5_000, 5_000, 10_000, 15_000], true), healthy),
      ...group("holder", holders([10_000, 15_000]), healthy),
      ...group("worker", [runWorker("rpc"), runWorker("stream")], healthy)
    ]
  }
  const balanced = [runHolder("balanced http", 3_000), runHolder("balanced stream", 3_000)]
  // Accounts depend on `seed % 4`, so a quarter of the runs with both ports have accounts.
  const [hasRedis, hasEtcd] = [1, 3].map((rest) => seed % 4 === rest || seed % 5 === 0)
  return [
    ...group("client", times(Math.max(3, count), runLibraryClient)),
    ...group("sessionless", times(count > 2 ? 2 : 0, runSessionless)),
    // These locks may have no TTL, so their clients must keep the permission to release them.
    ...group("redis", times(hasRedis ? 2 : 0, runProgram), { account: steadyAccount }),
    ...group("polling", times(hasRedis ? 2 : 0, runPolling)),
    ...group("etcd", times(hasEtcd ? 3 : 0, runMutex)),
    ...group("holder", scope === "minority" ? holders([5_000, 10_000]) : [], healthy),
    ...group("gateway", scope === "minority" ? balanced : [], { ...healthy, hasFaultyBalancer: true }),
    ...group("waiter", scope === "minority" ? cluster.hosts.map(runWaiter) : [], healthy),
    ...group("revoked", scope === "minority" && isSecure(scenario) ? [runRevokedKeys] : [])
  ]
}

/** The routes on which one faulty node must not cost a holder its lock. */
const coveredRoutes = routes.filter((route) => route !== "balanced http")
