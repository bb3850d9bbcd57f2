/**
 * Assembles the components of the node harness: nodes, fault injectors, clients with their links, and checkers. Each
 * component has its own random number generator.
 */
import { Clock, Effect } from "effect"
import { permitsMax } from "../../../src/sim/core/Workload.ts"
import { checkerOf } from "../../../src/sim/invariants/all.ts"
import * as ReplicatedClock from "../../../src/sim/invariants/ReplicatedClock.ts"
import { Holdings } from "../../../src/sim/MutualExclusionChecker.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { drawRate, isReliable, type Scenario } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { AccessOperator, accounts } from "./AccessOperator.ts"
import { isSecure, type Keyring } from "./ClientAuth.ts"
import { ClientLinks } from "./ClientLinks.ts"
import { LeaseChecker } from "./LeaseChecker.ts"
import { NodeCluster } from "./NodeCluster.ts"
import { NodeFaults } from "./NodeFaults.ts"
import { NodeOperator } from "./NodeOperator.ts"
import { NodeStats } from "./NodeStats.ts"
import { NodeWorld } from "./NodeWorld.ts"
import { Oracle } from "./Oracle.ts"
import { Readers } from "./Readers.ts"
import { ReplicaAgreement } from "./ReplicaAgreement.ts"
import type { SessionlessContext } from "./SessionlessClient.ts"
import { drawWallOff, SimClock } from "./SimClock.ts"
import { TurnObserver } from "./TurnObserver.ts"
import { ViolationLog } from "./ViolationLog.ts"

export type NodeHarness = Effect.Success<ReturnType<typeof setUp>>

export const setUp = Effect.fnUntraced(function*(scenario: Scenario, recorder: SimRecorder) {
  const rng = new Rng(scenario.seed)
  const clock = yield* Clock.Clock
  const now = () => clock.currentTimeMillisUnsafe()
  const watching = watch(scenario, now, recorder)
  const { leases, oracle, violations, stats, turnObserver } = watching
  const context = { ...watching, scenario, recorder, clock, now }
  const keyring: Keyring = new Map()
  const cluster = new NodeCluster({
    ...context,
    network: yield* MemoryNetwork,
    rng: rng.fork(),
    scope: yield* Effect.scope
  })
  const links = new ClientLinks(cluster, keyring, scenario, rng.fork())
  let isClosing = false
  const operator = new NodeOperator(cluster, scenario, stats, rng.fork())
  const faults = new NodeFaults(cluster, scenario, rng.fork(), recorder)
  const readers = new Readers(cluster, oracle, scenario, stats, rng.fork())
  const shared = { ...context, cluster, keyring, links, leaked: [], isClosing: () => isClosing }
  const libraryClients = clientsOf(shared, ["client", Math.max(3, scenario.clients.count)], rng)
  const sessionless = clientsOf(shared, ["sessionless", scenario.clients.count > 2 ? 2 : 0], rng)
  const administrator = new AccessOperator({ cluster, keyring, scenario, stats, rng: rng.fork() })
  const redisPrograms = clientsOf(shared, ["redis", hasRedis(scenario) ? 2 : 0], rng)
  const etcdPrograms = clientsOf(shared, ["etcd", hasEtcd(scenario) ? 3 : 0], rng)
  const redisPollers = clientsOf(shared, ["poller", hasRedis(scenario) ? 2 : 0], rng)
  const close = () => {
    isClosing = true
  }
  const agreement = new ReplicaAgreement(cluster, violations)
  const watchers = { agreement, leases, violations, oracle, stats, turnObserver, readers }
  return {
    ...watchers,
    cluster,
    links,
    faults,
    operator,
    administrator,
    libraryClients,
    sessionless,
    redisPrograms,
    redisPollers,
    etcdPrograms,
    close
  }
})

const watch = (scenario: Scenario, now: () => number, recorder: SimRecorder) => {
  const violations = new ViolationLog()
  const world = new NodeWorld(now)
  // A leader continues from a clock value that is a little old.
  const clock = ReplicatedClock.make(world, scenario.clockSpread, 2)
  const turnObserver = new TurnObserver(checkerOf(world, [clock]), violations, recorder)
  const holdings = new Holdings(now, isReliable(scenario), scenario.clients.powerRate > 0 ? permitsMax : 1)
  const leases = new LeaseChecker(violations, now)
  const oracle = new Oracle({ violations, holdings, leases, clock, world })
  return { violations, turnObserver, world, holdings, leases, oracle, stats: new NodeStats() }
}

/** Whether this run includes Redis clients. */
const hasRedis = ({ seed }: Scenario): boolean => seed % 4 === 1

/** Whether this run includes etcd clients. */
const hasEtcd = ({ seed }: Scenario): boolean => seed % 4 === 3

/** Returns a client's account, or null for a client without a key, which gets the permissions of `anonymous`. */
const accountFor = (scenario: Scenario, at: number): string | null =>
  isSecure(scenario) ? accounts[at % (accounts.length + 1)] ?? null : null

const clientsOf = (
  shared: Omit<SessionlessContext, "host" | "rng"> & { readonly clock: Clock.Clock },
  [kind, count]: readonly [string, number],
  rng: Rng
): ReadonlyArray<SessionlessContext> =>
  Array.from({ length: count }, (_, at) => {
    const own = rng.fork()
    const clock = new SimClock(shared.clock, drawRate(shared.scenario, own), drawWallOff(own))
    return {
      ...shared,
      host: { name: `${kind}${at + 1}`, clock, account: accountFor(shared.scenario, at), isPartitioned: false },
      rng: own
    }
  })
