/**
 * The parameters of a run in liveness mode, as plain data. Faults begin and end one after another, with elections
 * between them, until only the lasting faults remain. All timings are the production defaults.
 */
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { draw, production, type Scenario } from "../../../src/sim/Scenario.ts"
import { foreverMillis } from "./Testbed.ts"

const processKinds = ["kill", "freeze", "crash-loop", "slow-disk", "hung-disk", "full-disk"] as const
const linkKinds = ["cut", "drop-sent", "drop-received", "drop-both", "flap", "lossy"] as const

/** Nodes are identified by position. */
export type Fault =
  | { readonly kind: typeof processKinds[number]; readonly node: number }
  | { readonly kind: typeof linkKinds[number]; readonly node: number; readonly peer: number }

export type Incident =
  /** A fault that does not last ends after `millis`. A kill that ends is a restart. */
  | Fault & { readonly millis: number }
  /** Leadership is transferred to the node, if the faults allow it. */
  | { readonly kind: "elect"; readonly node: number }
  | { readonly kind: "wait"; readonly millis: number }

interface Script {
  /**
   * - `failover`: the leader is killed, and nothing else happens.
   * - `recovery`: a quorum ends up healthy and connected.
   * - `slow-quorum`: the leader can commit, but every quorum includes a slow disk.
   * - `lossy-quorum`: only a quorum is running, and its links lose packets.
   */
  readonly goal: "failover" | "recovery" | "slow-quorum" | "lossy-quorum"
  readonly incidents: ReadonlyArray<Incident>
}

export interface LivenessScenario extends Scenario {
  readonly liveness: Script & {
    readonly harness: "core" | "node"
    /** By the positions of both nodes. The last position is that of a node that joins. */
    readonly roundTripMillis: ReadonlyArray<ReadonlyArray<number>>
    readonly syncMillis: ReadonlyArray<number>
    readonly slowSyncMillis: number
    /** The packet loss and the bandwidth of every link. */
    readonly lossRate: number
    readonly bytesPerSecond: number
    /** The `peers` setting of each initial voter. */
    readonly peerOrders: ReadonlyArray<ReadonlyArray<number>>
    /** Whether the load pauses around the faults, so that all logs are equal in the election. */
    readonly isIdle: boolean
  }
}

export const range = (length: number): ReadonlyArray<number> => Array.from({ length }, (_, at) => at)

export const drawLivenessScenario = (harness: "core" | "node", seed: number): LivenessScenario => {
  const rng = new Rng(~seed).fork()
  const voters = rng.pick([3, 3, 4, 5, 5, 5, 6, 7])
  const hasSnapshots = rng.chance(0.2)
  const script = drawScript(rng.fork(), shuffled(rng, range(voters)))
  return {
    ...draw(seed),
    ...noTransientFaults,
    voters,
    learners: 0,
    spares: 1,
    timings: production,
    settings: { ...defaultSettings, ...hasSnapshots && { retainedEntries: 0 } },
    snapshotMillis: hasSnapshots ? 2_000 : 0,
    liveness: {
      harness,
      ...script,
      ...drawLatency(rng, voters + 1, script),
      slowSyncMillis: rng.pick([700, 1_500, 3_000]),
      lossRate: rng.pick(lossRates[script.goal]),
      bytesPerSecond: rng.pick([Infinity, Infinity, 125_000]),
      peerOrders: drawPeerOrders(rng, range(voters)),
      isIdle: !script.goal.endsWith("quorum") && rng.chance(0.5)
    }
  }
}

const lossRates: Readonly<Record<Script["goal"], ReadonlyArray<number>>> = {
  "failover": [0, 0, 0.005],
  "recovery": [0, 0, 0.005],
  // After a lost heartbeat, the slow node would rightly vote for the other site.
  "slow-quorum": [0],
  "lossy-quorum": [0.005, 0.02]
}

const noTransientFaults = {
  faults: [],
  hasLongLists: false,
  huntsLeaders: false,
  clockSpread: 0,
  delayMillisMax: 1,
  syncMillisMax: 1,
  lossRate: 0,
  duplicateRate: 0,
  lateRate: 0,
  halfOpenRate: 0,
  transferLossRate: 0,
  installCrashRate: 0,
  moveRate: 0
} satisfies Partial<Scenario>

const drawLatency = (rng: Rng, nodes: number, { goal }: Script) => {
  // With more latency, a retransmission can take longer than a leader waits for its quorum.
  const [roundTrip, sync] = goal === "lossy-quorum"
    ? [rng.pick([100, 210]), rng.pick([0, 30])]
    : [rng.pick([0, 20, 60, 100, 210, 300, 300]), rng.pick([0, 0, 30, 100, 200, 200])]
  const shares = rng.pick([[1], [0.02, 0.3, 0.7, 1, 1]])
  const upTo = (millis: number) => range(nodes).map(() => Math.round(millis * rng.pick(shares)))
  const drawn = range(nodes).map(() => upTo(roundTrip))
  return {
    roundTripMillis: range(nodes).map((a) => range(nodes).map((b) => drawn[Math.min(a, b)]![Math.max(a, b)]!)),
    syncMillis: upTo(sync)
  }
}

type Nodes = ReadonlyArray<number>

const drawPeerOrders = (rng: Rng, voters: Nodes): ReadonlyArray<Nodes> => {
  const shared = shuffled(rng, voters)
  const selfFirst = (node: number) => [node, ...shared.filter((other) => other !== node)]
  return voters.map(rng.pick([() => shared, selfFirst, () => shuffled(rng, voters)]))
}

/** `voters` is in random order. Most lasting faults are at its first nodes, and the very first one is elected. */
const drawScript = (rng: Rng, voters: Nodes): Script => {
  const elect: Incident = { kind: "elect", node: voters[0]! }
  const share = rng.next()
  if (share < 0.2) return { goal: "failover", incidents: [] }
  if (share < 0.32) return { goal: "slow-quorum", incidents: [elect, ...drawSlowQuorum(rng, voters)] }
  if (share < 0.38) {
    const kills = voters.slice(-toleratedIn(voters)).map((node) => lasting({ kind: "kill", node }))
    return { goal: "lossy-quorum", incidents: [elect, wait(2_000), ...kills] }
  }
  const faults = share < 0.7 ? drawBlockedLeader(rng, voters) : drawFaultyMinority(rng, voters)
  if (rng.chance(0.2)) return { goal: "recovery", incidents: [elect, ...faults.map(lasting)] }
  const elections = range(rng.between(0, 2)).map((): Incident => ({ kind: "elect", node: rng.pick(voters) }))
  // Without a connected quorum, a crash can leave the newest log on a node that cannot win. Raft then has no leader.
  const hasConnectedQuorum = new Set(faults.map(({ node }) => node)).size <= toleratedIn(voters)
  const others = [...elections, ...hasConnectedQuorum ? drawTransientFaults(rng, voters, faults) : []]
  // A node with a faulty disk is rarely elected, so it matters most which link faults precede the election.
  const early = faults.filter((fault) => rng.chance("peer" in fault ? 0.6 : 0.15))
  const late = faults.filter((fault) => !early.includes(fault))
  const split = rng.between(0, others.length)
  const mixed = shuffled(rng, others)
  const incidents = [
    ...shuffled(rng, [...early.map(lasting), ...mixed.slice(0, split)]),
    elect,
    ...shuffled(rng, [...late.map(lasting), ...mixed.slice(split)])
  ]
  return { goal: "recovery", incidents: incidents.flatMap((next) => [wait(rng.pick([0, 200, 700, 2_000])), next]) }
}

/** The leader reaches a bare quorum that includes a faulty disk. Independent draws would rarely produce that. */
const drawBlockedLeader = (rng: Rng, voters: Nodes): ReadonlyArray<Fault> => {
  const [leader, tolerated] = [voters[0]!, toleratedIn(voters)]
  const hasOwnFault = voters.length === 3 || rng.chance(0.3)
  const faulty = hasOwnFault ? voters.slice(0, tolerated) : voters.slice(1, 1 + rng.between(1, tolerated))
  // If all tolerated faults are at followers, the successor needs the old leader for its quorum.
  const unreachable = voters.slice(Math.max(voters.length - tolerated, voters.indexOf(faulty.at(-1)!) + 2))
  return [
    ...faulty.map((node) => ({ kind: rng.pick(["hung-disk", "hung-disk", "slow-disk"] as const), node })),
    ...unreachable.map((peer) => ({ kind: rng.pick(linkKinds), node: leader, peer }))
  ]
}

const drawFaultyMinority = (rng: Rng, voters: Nodes): ReadonlyArray<Fault> => {
  const from = rng.chance(0.8) ? 0 : 1
  const minority = voters.slice(from, from + toleratedIn(voters))
  return minority.flatMap((node, at) => [
    ...rng.chance(0.75) ? [{ kind: rng.pick(processKinds), node }] : [],
    ...voters
      .filter((peer) => !minority.slice(0, at + 1).includes(peer) && rng.chance(0.45))
      .map((peer) => ({ kind: rng.pick(linkKinds), node, peer }))
  ])
}

/** These faults hit any voter. No two faults share a process or a link, so the end of one does not end another. */
const drawTransientFaults = (rng: Rng, voters: Nodes, lastingFaults: ReadonlyArray<Fault>): ReadonlyArray<Incident> => {
  const subjectOf = (fault: Fault) => "peer" in fault ? [fault.node, fault.peer].toSorted().join() : `${fault.node}`
  const taken = new Set(lastingFaults.map(subjectOf))
  return range(rng.between(0, 4)).flatMap(() => {
    const [node, peer] = shuffled(rng, voters) as readonly [number, number]
    const fault: Fault = rng.chance(0.6)
      ? { kind: rng.pick(["kill", "kill", "freeze", "crash-loop", "full-disk"]), node }
      : { kind: rng.pick(linkKinds), node, peer }
    if (taken.has(subjectOf(fault))) return []
    taken.add(subjectOf(fault))
    return { ...fault, millis: rng.pick([fault.kind === "kill" ? 100 : 1_500, 2_500, 6_000]) }
  })
}

/**
 * The leader's site has fast disks, but needs a slow node for its quorum. It loses its links to the remaining voters.
 * In a variant, those have slow disks too, and only the leader loses its links.
 */
const drawSlowQuorum = (rng: Rng, voters: Nodes): ReadonlyArray<Incident> => {
  const tolerated = toleratedIn(voters)
  const near = voters.slice(0, -tolerated - 1)
  const [bridge, far] = [voters[near.length]!, voters.slice(-tolerated)]
  const isFarSlow = rng.chance(0.5)
  const disks = [bridge, ...isFarSlow ? far : []].map((node) => lasting({ kind: "slow-disk", node }))
  const cuts = (isFarSlow ? near.slice(0, 1) : near).flatMap((node) =>
    far.map((peer) => lasting({ kind: "cut", node, peer }))
  )
  // The nodes need some seconds to measure their disks.
  return [...disks, wait(10_000), ...cuts]
}

const toleratedIn = (voters: Nodes): number => Math.floor((voters.length - 1) / 2)

const lasting = (fault: Fault): Incident => ({ ...fault, millis: foreverMillis })

const wait = (millis: number): Incident => ({ kind: "wait", millis })

const shuffled = <A>(rng: Rng, items: ReadonlyArray<A>): ReadonlyArray<A> =>
  items.map((item) => ({ item, key: rng.next() })).toSorted((a, b) => a.key - b.key).map(({ item }) => item)
