/**
 * Assembles the components of the node harness: nodes, fault injectors, clients with their links, and checkers. Each
 * component has its own random number generator.
 */
import { Clock, Effect } from "effect"
import { Network } from "../../../src/node/transport/Network.ts"
import { permitsMax } from "../../../src/sim/core/SimWish.ts"
import { Holdings } from "../../../src/sim/Holdings.ts"
import { rulesOf } from "../../../src/sim/invariants/all.ts"
import * as ReplicatedClock from "../../../src/sim/invariants/ReplicatedClock.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { drawRate, isReliable, type Scenario } from "../../../src/sim/Scenario.ts"
import type { SimChronicle } from "../../../src/sim/SimChronicle.ts"
import { AccessOperator, accounts } from "./AccessOperator.ts"
import { isSecure, type Keyring } from "./ClientAuth.ts"
import { ClientLinks } from "./ClientLinks.ts"
import { Beliefs } from "./LeaseChecker.ts"
import { NodeCluster } from "./NodeCluster.ts"
import { NodeFaults } from "./NodeFaults.ts"
import { NodeOperator } from "./NodeOperator.ts"
import { NodeRules } from "./NodeRules.ts"
import { NodeTally } from "./NodeTally.ts"
import { NodeWorld } from "./NodeWorld.ts"
import { Oracle } from "./Oracle.ts"
import { Readers } from "./Readers.ts"
import { Agreement } from "./ReplicaAgreement.ts"
import type { WalkInContext } from "./SessionlessClient.ts"
import { drawWallOff, SimClock } from "./SimClock.ts"
import { Turns } from "./TurnObserver.ts"

export type Stage = Effect.Success<ReturnType<typeof setUp>>

export const setUp = Effect.fnUntraced(function*(scenario: Scenario, chronicle: SimChronicle) {
  const rng = new Rng(scenario.seed)
  const clock = yield* Clock.Clock
  const now = () => clock.currentTimeMillisUnsafe()
  const watching = watch(scenario, now, chronicle)
  const { beliefs, oracle, rules, tally, turns } = watching
  const context = { ...watching, scenario, chronicle, clock, now }
  const keyring: Keyring = new Map()
  const cluster = new NodeCluster({
    ...context,
    network: yield* Network,
    rng: rng.fork(),
    scope: yield* Effect.scope
  })
  const links = new ClientLinks(cluster, keyring, scenario, rng.fork())
  let isClosing = false
  const operator = new NodeOperator(cluster, scenario, tally, rng.fork())
  const faults = new NodeFaults(cluster, scenario, rng.fork(), chronicle)
  const readers = new Readers(cluster, oracle, scenario, tally, rng.fork())
  const shared = { ...context, cluster, keyring, links, loot: [], isClosing: () => isClosing }
  const visitors = visitorsOf(shared, ["client", Math.max(3, scenario.clients.count)], rng)
  const walkIns = visitorsOf(shared, ["sessionless", scenario.clients.count > 2 ? 2 : 0], rng)
  const administrator = new AccessOperator({ cluster, keyring, scenario, tally, rng: rng.fork() })
  const redisPrograms = visitorsOf(shared, ["redis", hasRedis(scenario) ? 2 : 0], rng)
  const etcdPrograms = visitorsOf(shared, ["etcd", hasEtcd(scenario) ? 3 : 0], rng)
  const redisPollers = visitorsOf(shared, ["poller", hasRedis(scenario) ? 2 : 0], rng)
  const close = () => {
    isClosing = true
  }
  const agreement = new Agreement(cluster, rules)
  const watchers = { agreement, beliefs, rules, oracle, tally, turns, readers }
  return {
    ...watchers,
    cluster,
    links,
    faults,
    operator,
    administrator,
    visitors,
    walkIns,
    redisPrograms,
    redisPollers,
    etcdPrograms,
    close
  }
})

const watch = (scenario: Scenario, now: () => number, chronicle: SimChronicle) => {
  const rules = new NodeRules()
  const world = new NodeWorld(now)
  // A leader continues from a clock value that is a little old.
  const clock = ReplicatedClock.make(world, scenario.clockSpread, 2)
  const turns = new Turns(rulesOf(world, [clock]), rules, chronicle)
  const holdings = new Holdings(now, isReliable(scenario), scenario.clients.powerRate > 0 ? permitsMax : 1)
  const beliefs = new Beliefs(rules, now)
  const oracle = new Oracle({ rules, holdings, beliefs, clock, world })
  return { rules, turns, world, holdings, beliefs, oracle, tally: new NodeTally() }
}

/** Some runs include Redis clients. */
const hasRedis = ({ seed }: Scenario): boolean => seed % 4 === 1

/** Other runs include etcd clients. */
const hasEtcd = ({ seed }: Scenario): boolean => seed % 4 === 3

/** Some clients have no key, and get the permissions of `anonymous`. */
const accountFor = (scenario: Scenario, at: number): string | null =>
  isSecure(scenario) ? accounts[at % (accounts.length + 1)] ?? null : null

const visitorsOf = (
  shared: Omit<WalkInContext, "host" | "rng"> & { readonly clock: Clock.Clock },
  [kind, count]: readonly [string, number],
  rng: Rng
): ReadonlyArray<WalkInContext> =>
  Array.from({ length: count }, (_, at) => {
    const own = rng.fork()
    const clock = new SimClock(shared.clock, drawRate(shared.scenario, own), drawWallOff(own))
    return {
      ...shared,
      host: { name: `${kind}${at + 1}`, clock, account: accountFor(shared.scenario, at), isCutOff: false },
      rng: own
    }
  })
