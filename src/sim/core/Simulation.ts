/**
 * Runs one simulation of a cluster of Raft cores with lock tables and clients. The scenario's faults are injected, and
 * every invariant is checked after every step. Then all faults are healed, and the cluster must recover and respond to
 * every waiting client.
 *
 * A run is deterministic: the same scenario always produces the same steps.
 */
import { identity } from "effect"
import type { SessionHash } from "../../lock/Identifiers.ts"
import { Event } from "../../raft/Event.ts"
import { type Member, NodeId } from "../../raft/Membership.ts"
import { checkerOf } from "../invariants/all.ts"
import * as ReplicatedClock from "../invariants/ReplicatedClock.ts"
import { Holdings } from "../MutualExclusionChecker.ts"
import { Rng } from "../Rng.ts"
import { isReliable, type Scenario } from "../Scenario.ts"
import { noRecorder, recordTurn, type SimRecorder } from "../SimRecorder.ts"
import { Violation } from "../Violation.ts"
import { Scheduler } from "../VirtualTimeScheduler.ts"
import type { Turn } from "../World.ts"
import { ClientNetwork } from "./ClientNetwork.ts"
import { Faults } from "./Faults.ts"
import { recover } from "./LivenessPhase.ts"
import { Operator } from "./Operator.ts"
import { RunStats } from "./RunStats.ts"
import { type ClientContext, Counts, SimClients } from "./SimClient.ts"
import { SimNetwork } from "./SimNetwork.ts"
import { type Listener, type NodeContext, SimNode } from "./SimNode.ts"
import { commandsOf, encode, SimStateMachine } from "./SimStateMachine.ts"
import type { SimWorld } from "./SimWorld.ts"
import * as SpecConformance from "./SpecConformance.ts"
import { permitsMax } from "./Workload.ts"

export interface SimulationOptions {
  readonly corruptWrite?: NodeContext["corruptWrite"]
  readonly recorder?: (scheduler: Scheduler) => SimRecorder
}

export const simulate = (
  scenario: Scenario,
  { recorder = () => noRecorder, corruptWrite = identity }: SimulationOptions = {}
): RunStats => {
  const scheduler = new Scheduler()
  try {
    return run(scenario, { corruptWrite, scheduler, recorder: recorder(scheduler) })
  } catch (cause) {
    throw new Violation(scenario, scheduler.now, cause)
  }
}

interface Context {
  readonly corruptWrite: NodeContext["corruptWrite"]
  readonly scheduler: Scheduler
  readonly recorder: SimRecorder
}

const run = (scenario: Scenario, { recorder, scheduler, corruptWrite }: Context): RunStats => {
  const rng = new Rng(scenario.seed)
  const world = worldOf(scenario, scheduler)
  const stats = new RunStats()
  const parts: Parts = { faults: undefined!, network: undefined!, operator: undefined! }
  const listener = watch(world, scenario, stats, recorder, parts)
  const nodes = nodesOf({ corruptWrite, scenario, scheduler, listener }, rng)
  const context = { world, scenario, scheduler, recorder }
  parts.network = new SimNetwork({
    nodes,
    scenario,
    scheduler,
    rng: rng.fork(),
    onRemoved: (node) => parts.operator.removed(node)
  })
  const { network } = parts
  const faults = parts.faults = new Faults({ ...context, network, rng: rng.fork() })
  const operator = parts.operator = new Operator({ ...context, network, rng: rng.fork() })
  Object.assign(world, { nodes, isShrinking: () => operator.isRemoving() })
  const clients = clientsOf(context, nodes, rng.fork())

  network.dial()
  operator.begin()
  faults.begin()
  clients.all.begin()
  load(world, scenario, scheduler, rng.fork())
  scheduler.run(scenario.faultyMillis)
  stats.faulted(faults, network, nodes)
  stats.removals = operator.removals

  faults.end()
  operator.end()
  clients.link.isPerfect = true
  stats.recovered(recover(world, scenario, scheduler, clients.all))
  stats.clients(clients.counts)
  return stats
}

/** The world of a run that has no nodes yet. */
export const worldOf = (scenario: Scenario, scheduler: Scheduler): SimWorld => ({
  nodes: [],
  initialVoters: scenario.voters,
  committed: [],
  configs: [],
  reference: new SimStateMachine(),
  now: () => scheduler.now,
  canonical: identity,
  commandsOf,
  isShrinking: () => false
})

interface Parts {
  faults: Faults
  network: SimNetwork
  operator: Operator
}

/** Reports every step of every node to the invariants, the statistics, the operator and the fault injector. */
const watch = (world: SimWorld, scenario: Scenario, stats: RunStats, recorder: SimRecorder, parts: Parts): Listener => {
  const rules = checkerOf<SimNode>(world, [
    ReplicatedClock.make(world, scenario.clockSpread),
    SpecConformance.make(world)
  ])
  return {
    turned: (node, before, actions) => {
      const turn: Turn<SimNode> = { node, before, after: node.state!, actions }
      rules.turned(turn)
      stats.turned(world.now(), turn)
      if (recorder.isEnabled) recordTurn(recorder, turn)
      parts.operator.turned(node)
      if (before.role._tag !== "Leader" && node.isLeader) parts.faults.elected(node)
      if (actions.some(({ _tag }) => _tag === "InstallSnapshot")) parts.faults.installing(node)
      if (parts.network.sent > messagesMax(scenario)) throw new Error("livelock: nodes exchange messages endlessly")
    },
    sends: (node, { message, to }) => {
      rules.sends(node, to, message)
      parts.network.send(node, to, message)
    },
    sendsSnapshot: (node, { message, to }) => {
      rules.sends(node, to, message)
      parts.network.sendSnapshot(node, to, message)
    },
    restarted: rules.restarted
  }
}

/** The message count above which a run is considered a livelock. The busiest correct run sends far fewer. */
const messagesMax = ({ faultyMillis }: Scenario): number => 40 * (faultyMillis + 10_000)

const clientsOf = (
  context: Pick<ClientContext, "scenario" | "scheduler" | "recorder"> & { readonly world: SimWorld },
  nodes: ReadonlyArray<SimNode>,
  rng: Rng
) => {
  const { recorder, scenario, scheduler, world } = context
  const counts = new Counts()
  const link = new ClientNetwork(scenario, scheduler, rng.fork())
  const isStrict = isReliable(scenario)
  const holdings = new Holdings(() => scheduler.now, isStrict, scenario.clients.powerRate > 0 ? permitsMax : 1)
  const wasForceReleased = (session: SessionHash) => world.reference.takenBack.has(session)
  return {
    counts,
    link,
    all: new SimClients({
      scenario,
      scheduler,
      recorder,
      nodes,
      link,
      holdings,
      counts,
      isDriftBounded: isStrict,
      wasForceReleased
    }, rng.fork())
  }
}

/**
 * Creates the simulated nodes. Voters bootstrap the cluster. Learners and half of the spare nodes start without a
 * member list and request to join. With `hasLongLists`, spares instead start with a list of all voters and spares, as
 * if only their own configuration had been updated.
 */
export const nodesOf = (
  context: Omit<NodeContext, "members" | "requestsJoin" | "rng">,
  rng: Rng
): ReadonlyArray<SimNode> => {
  const { hasLongLists, learners, spares, voters } = context.scenario
  const ids = Array.from({ length: voters + learners + spares }, (_, at) => NodeId.make(`node${at + 1}`))
  const all = ids.map((nodeId): Member => ({ nodeId, raft: `${nodeId}:9081`, voter: true, storeId: null }))
  const initialVoters = all.slice(0, voters)
  const longList = hasLongLists ? [...initialVoters, ...all.slice(voters + learners)] : []
  return ids.map((id, at) => {
    const isSpare = at >= voters + learners
    return new SimNode(id, at, {
      ...context,
      members: at < voters ? initialVoters : isSpare ? longList : [],
      requestsJoin: !isSpare || (!hasLongLists && at % 2 === 0),
      rng: rng.fork()
    })
  })
}

/** Sends background load to every node that considers itself leader, even if it has been deposed. */
const load = ({ nodes }: SimWorld, scenario: Scenario, scheduler: Scheduler, rng: Rng): void => {
  let count = 0
  const every = (millis: number, event: () => Event): void =>
    scheduler.after(millis * (0.5 + rng.next()), () => {
      for (const node of nodes) if (node.isLeader) node.offer(event())
      every(millis, event)
    })
  every(scenario.proposeMillis, () => Event.Proposed({ bytes: encode([]), time: 0 }))
  every(scenario.readMillis, () => Event.ReadRequested({ read: count += 1 }))
}
