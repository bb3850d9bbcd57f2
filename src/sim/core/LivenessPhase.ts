/**
 * The recovery phase of a run, which checks liveness. Within a bounded time after the last fault, a leader must commit,
 * every node must catch up, and every client must receive its response and exit. The leases of crashed clients must
 * expire, leaving no lock held.
 */
import type { Member } from "../../raft/Membership.ts"
import { type Scenario, slowestRate } from "../Scenario.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import type { SimClients } from "./SimClient.ts"
import type { SimNode } from "./SimNode.ts"
import type { SimWorld } from "./SimWorld.ts"

/** The time allowed for a healed cluster to elect a leader, commit, and bring every node up to date. */
const recoveryMillisMax = 6000

/** Waits until the cluster has recovered, and returns how long that took. */
export const recover = (world: SimWorld, scenario: Scenario, scheduler: Scheduler, clients: SimClients): number => {
  const { nodes } = world
  const healedAt = world.committed.length
  const settled = () => world.committed.length > healedAt && nodes.every((node) => isSettled(world, node, healedAt))
  if (!wait(scheduler, recoveryMillisMax, settled)) throw new Error(`no recovery: ${nodes.map(describe).join("; ")}`)
  clients.close()
  const served = () => clients.haveLeft && nodes.every((node) => node.isUp)
  if (!wait(scheduler, servedMillisMax(scenario), served)) throw new Error("a client still waits after recovery")
  const { table } = world.reference
  const locks = () => table.locks({ limit: 1 }, table.time).locks
  if (!wait(scheduler, leaseMillisMax(scenario), () => !table.hasSessions && locks().length === 0)) {
    const [sessions, held] = [table.sessions({ limit: 1 }, table.time), locks()].map((one) => JSON.stringify(one))
    throw new Error(`a lease never expires: ${sessions} ${held}`)
  }
  return scheduler.now - scenario.faultyMillis
}

const wait = (scheduler: Scheduler, millisMax: number, isDone: () => boolean): boolean => {
  const until = scheduler.now + millisMax
  while (!isDone()) {
    if (scheduler.now >= until) return false
    scheduler.run(scheduler.now + 10)
  }
  return true
}

/**
 * The worst-case wait: all clients are queued behind the lease of a client that has just crashed, and each holds the
 * lock for the maximum time.
 */
const servedMillisMax = (scenario: Scenario): number => {
  const { count, holdMillisMax, powerRate, thinkMillisMax, timeoutMillis, ttlMillis, waitMillisMax } = scenario.clients
  // Some clients hold a second lock before they release the first.
  const holds = count * (powerRate > 0 ? 2 : 1)
  const longest = holds * (holdMillisMax + 100) + waitMillisMax + thinkMillisMax + 3 * ttlMillis + 8 * timeoutMillis
  return longest / slowestRate(scenario) + 1000
}

/** The longest time until a lease expires: one TTL on the slowest clock, plus a tick, an election and a lock-delay. */
const leaseMillisMax = (scenario: Scenario): number => {
  const { clients: { ttlMillis }, timings } = scenario
  return ttlMillis / slowestRate(scenario) + 2 * timings.clockTickMillis + timings.electionMillisMax + 500
}

/**
 * Whether a node has recovered. A member must have committed an entry that was written after the faults were healed. A
 * joining node must have become a voter, unless promoting it is unsafe.
 */
const isSettled = (world: SimWorld, { requestsJoin, disk, id, members, state }: SimNode, healedAt: number): boolean => {
  const known = world.configs.at(-1)?.membership.members ?? []
  const member = known.find(({ nodeId }) => nodeId === id)
  const isIn = member?.storeId === disk.storeId && (member.voter || isPromotionUnsafe(world, known))
  if (requestsJoin && members.length === 0 && !isIn) return false
  return !member || (state?.commitIndex ?? 0) > healedAt
}

/** Whether promoting another voter is unsafe, because the voters with intact disks would no longer be a majority. */
const isPromotionUnsafe = ({ nodes }: SimWorld, members: ReadonlyArray<Member>): boolean => {
  const voters = members.filter(({ voter }) => voter)
  const here = voters.filter(({ nodeId, storeId }) =>
    nodes.some(({ disk, id }) => id === nodeId && disk.storeId === storeId)
  )
  return voters.length > 1 && here.length <= (voters.length + 1) / 2
}

const describe = ({ id, state }: SimNode): string =>
  state
    ? `${id} ${state.role._tag} term ${state.term} log ${state.log.lastIndex} commit ${state.commitIndex}`
    : `${id} down`
