/**
 * The parameters of one run, as plain data: cluster size, network, disks, clocks, clients and the fault schedule. All
 * are derived from the seed. Each kind of fault is disabled in some runs, so that no fault can mask another (swarm
 * testing).
 *
 * The field names are stored in `test/sim/regressions`.
 */
import { unpacedMax } from "../node/requests/RenewalPace.ts"
import { defaultSettings, type Settings } from "../raft/RaftState.ts"
import { drawFaults, type Fault, type FaultKind, faultKinds } from "./FaultSchedule.ts"
import { Rng } from "./Rng.ts"

export interface Scenario {
  readonly seed: number
  /** The number of nodes that bootstrap the cluster. */
  readonly voters: number
  /** Nodes that request to join, and start as learners. */
  readonly learners: number
  readonly settings: Settings
  readonly timings: Timings
  /** The number of extra nodes. They start with no member list or, with `hasLongLists`, a list that includes them. */
  readonly spares: number
  readonly hasLongLists: boolean
  /** The interval between membership changes or leadership transfers; 0 disables them. */
  readonly changeMillis: number
  /** The probability that a message between nodes is lost. */
  readonly lossRate: number
  readonly duplicateRate: number
  readonly delayMillisMax: number
  /** The probability that a message is delayed far longer than usual. */
  readonly lateRate: number
  /** The probability that a partition leaves a connection half-open: it stays up, but drops everything sent over it. */
  readonly halfOpenRate: number
  /** The maximum fsync latency during the fault phase. */
  readonly syncMillisMax: number
  /** The maximum delay before a node first starts. */
  readonly startMillisMax: number
  readonly faults: ReadonlyArray<Fault>
  /** The maximum downtime of a node. */
  readonly restartMillisMax: number
  /** Whether new leaders are often crashed or isolated right after their election. */
  readonly huntsLeaders: boolean
  /** The length of the fault phase. Afterward all faults are healed, and the cluster must recover. */
  readonly faultyMillis: number
  /** Background load: the intervals of empty entries and of reads, sent to every node that considers itself leader. */
  readonly proposeMillis: number
  readonly readMillis: number
  readonly clients: Clients
  /** The interval between snapshots on each node; 0 disables them. */
  readonly snapshotMillis: number
  /** The maximum duration of a snapshot transfer, and the probability that it fails. */
  readonly transferMillisMax: number
  readonly transferLossRate: number
  /** The probability that a node crashes while it installs a snapshot. */
  readonly installCrashRate: number
  /** The probability that a crash kills only the process, so that unsynced data is still visible after the restart. */
  readonly killRate: number
  /** The probability that a node restarts at a new address. Running nodes are not notified. */
  readonly moveRate?: number
  /** The number of renewals that a node accepts before it starts pacing them. */
  readonly unpacedMax: number
  /** Clock drift: with 0.3, clocks run at 0.7 to 1.3 times real time; with 1, at half to twice real time. */
  readonly clockSpread: number
}

/** Raft timeouts and intervals, in milliseconds on the node's own clock. */
export interface Timings {
  readonly electionMillisMin: number
  readonly electionMillisMax: number
  readonly lostLeaderMillisMin: number
  readonly lostLeaderMillisMax: number
  readonly heartbeatMillis: number
  readonly clockTickMillis: number
}

/**
 * The client workload. Each client acquires, holds and releases locks, and occasionally retries, cancels, pauses or
 * crashes.
 */
export interface Clients {
  readonly count: number
  readonly locks: number
  readonly ttlMillis: number
  /** The maximum time that a client idles, waits for a lock, and holds a lock. */
  readonly thinkMillisMax: number
  readonly waitMillisMax: number
  readonly holdMillisMax: number
  /** The timeout after which a client retries a request. */
  readonly timeoutMillis: number
  /** The probabilities that a client cancels an acquire, pauses, or crashes. */
  readonly cancelRate: number
  readonly pauseRate: number
  readonly vanishRate: number
  /**
   * The probability that a client uses an advanced feature: force-release, several permits, a resize, or a second lock
   * while it holds the first.
   */
  readonly powerRate: number
  /** Whether some clients force-release without a grace period. Then only the fencing token protects a resource. */
  readonly takesAtOnce: boolean
  /** The probabilities that a message between a client and a node, in either direction, is lost or duplicated. */
  readonly lossRate: number
  readonly duplicateRate: number
}

/** The fault kinds that a run enables at random. `heal` is excluded because every run has it. */
const kinds: ReadonlyArray<FaultKind> = faultKinds.filter((kind) => kind !== "heal")

/** A fault mix that targets only leaders, because logs diverge most when leaders fail in quick succession. */
const onlyLeaders: ReadonlyArray<FaultKind> = ["crash-leader", "isolate-leader", "isolate-leader", "heal", "heal"]

/** Timeouts that are shorter than in production, to fit more events into a run. */
const fast: Timings = {
  electionMillisMin: 120,
  electionMillisMax: 240,
  lostLeaderMillisMin: 5,
  lostLeaderMillisMax: 40,
  heartbeatMillis: 50,
  clockTickMillis: 100
}
export const production: Timings = {
  electionMillisMin: 300,
  electionMillisMax: 600,
  lostLeaderMillisMin: 5,
  lostLeaderMillisMax: 40,
  heartbeatMillis: 60,
  clockTickMillis: 250
}

/**
 * The largest clock drift at which the timing guarantees hold. A client gives up a lock at 90% of the TTL on its local
 * clock, and 0.9 / 0.95 is less than 1 / 1.05.
 */
export const clockSpreadMax = 0.05

/** The rate of the slowest clock. */
export const slowestRate = ({ clockSpread }: Pick<Scenario, "clockSpread">): number => Math.max(0.5, 1 - clockSpread)

/** Picks a random clock rate within the scenario's drift range. */
export const drawRate = (scenario: Pick<Scenario, "clockSpread">, rng: Rng): number => {
  const slowest = slowestRate(scenario)
  return slowest + (1 + scenario.clockSpread - slowest) * rng.next()
}

/**
 * Whether a holder may rely on its lock until it is notified: the timing guarantees hold, and no client force-releases
 * without a grace period.
 */
export const isReliable = (scenario: Pick<Scenario, "clients" | "clockSpread">): boolean =>
  isDriftBounded(scenario) && !takesAtOnce(scenario)

export const takesAtOnce = ({ clients }: Pick<Scenario, "clients">): boolean =>
  clients.powerRate > 0 && clients.takesAtOnce

/** Whether clock drift is within the bound of the timing guarantees. */
export const isDriftBounded = ({ clockSpread }: Pick<Scenario, "clockSpread">): boolean => clockSpread <= clockSpreadMax

export const draw = (seed: number): Scenario => {
  const rng = new Rng(seed)
  // Each part has its own generator, so that an additional draw in one part does not affect the others.
  const timings = rng.chance(0.6) ? fast : production
  const faultyMillis = timings === fast ? 3_000 : 8_000
  return {
    seed,
    timings,
    faultyMillis,
    ...drawSize(rng.fork()),
    ...drawNetwork(rng.fork()),
    ...drawDisks(rng.fork(), timings === fast ? 1 : 4),
    ...drawLoad(rng.fork(), timings === fast ? 1 : 4),
    clients: drawClients(rng.fork(), timings === fast ? 1 : 3),
    ...drawFaultSchedule(rng.fork(), timings === fast ? 1 : 4, faultyMillis),
    ...drawProcesses(rng.fork())
  }
}

const sometimes = (rng: Rng, rate: number, value: () => number): number => rng.chance(rate) ? value() : 0

const drawSize = (rng: Rng) => {
  const voters = rng.pick([1, 3, 3, 3, 3, 5, 5, 5, 7])
  return {
    voters,
    learners: voters === 1 || rng.chance(0.15) ? 1 : 0,
    spares: rng.pick([0, 1, 2]),
    settings: {
      ...batchesFor(voters, rng.pick([oneByOne, few, many])),
      retainedEntries: rng.pick([0, 0, 2, 10]),
      retainedBytes: rng.pick([0, 700, 100_000])
    },
    hasLongLists: rng.chance(0.4)
  }
}

/**
 * Forces large batches in a single-voter cluster. Its leader commits without waiting for followers, so with small
 * batches the learners would never catch up under load.
 */
const batchesFor = (voters: number, settings: Settings): Settings => voters === 1 ? many : settings

const drawNetwork = (rng: Rng) => ({
  lossRate: sometimes(rng, 0.6, () => rng.next() * 0.3),
  duplicateRate: sometimes(rng, 0.6, () => rng.next() * 0.3),
  delayMillisMax: rng.pick([2, 20, 80]),
  lateRate: sometimes(rng, 0.6, () => rng.next() * 0.1),
  halfOpenRate: rng.pick([0, 0.5, 1]),
  transferMillisMax: rng.pick([5, 60, 300]),
  transferLossRate: sometimes(rng, 0.6, () => rng.next() * 0.5)
})

const drawDisks = (rng: Rng, scale: number) => ({
  syncMillisMax: rng.pick([0, 5, 40]),
  snapshotMillis: rng.pick([0, 60, 200, 1000]) * scale,
  installCrashRate: rng.pick([0, 0.4])
})

const drawLoad = (rng: Rng, scale: number) => ({
  proposeMillis: rng.pick([20, 60, 150]) * scale,
  readMillis: rng.pick([40, 150]) * scale,
  changeMillis: rng.pick([0, 0, 60, 150, 400]) * scale
})

const drawClients = (rng: Rng, scale: number): Clients =>
  withLongHolds({
    count: rng.pick([0, 2, 3, 6]),
    locks: rng.pick([1, 2, 4]),
    ttlMillis: rng.pick([400, 900]) * scale,
    thinkMillisMax: rng.pick([20, 200]) * scale,
    waitMillisMax: rng.pick([0, 300, 2000]) * scale,
    holdMillisMax: rng.pick([20, 150, 600]) * scale,
    timeoutMillis: rng.pick([60, 250]) * scale,
    cancelRate: sometimes(rng, 0.5, () => 0.2),
    pauseRate: sometimes(rng, 0.5, () => 0.1),
    vanishRate: sometimes(rng, 0.5, () => 0.05),
    lossRate: sometimes(rng, 0.5, () => rng.next() * 0.3),
    duplicateRate: sometimes(rng, 0.6, () => rng.next() * 0.4),
    powerRate: rng.pick([0, 0, 0.3, 0.8]),
    takesAtOnce: rng.chance(0.2)
  })

/** Lengthens lock holds in runs with immediate force-releases, so that a holder renews and learns of its loss. */
const withLongHolds = (clients: Clients): Clients =>
  takesAtOnce({ clients }) ? { ...clients, holdMillisMax: 2 * clients.ttlMillis } : clients

const drawFaultSchedule = (rng: Rng, scale: number, untilMillis: number) => {
  const gapMillisMax = rng.pick([60, 150, 400]) * scale
  const some = rng.chance(0.3)
    ? onlyLeaders
    : [...kinds.filter(() => rng.chance(0.5)), "crash", "heal", "heal"] as const
  return {
    startMillisMax: rng.pick([0, 50, 800]),
    restartMillisMax: rng.pick([10, 80, 400]),
    huntsLeaders: rng.chance(0.5),
    clockSpread: rng.pick([0, 0, clockSpreadMax, clockSpreadMax, 0.3, 1]),
    faults: drawFaults(rng.fork(), { kinds: some, gapMillisMax, untilMillis })
  }
}

const drawProcesses = (rng: Rng) => ({
  killRate: rng.pick([0, 0.5, 0.9]),
  unpacedMax: rng.pick([1, unpacedMax]),
  moveRate: rng.pick([0, 0.3, 1])
})

const oneByOne: Settings = {
  ...defaultSettings,
  entriesBytesMax: 1,
  inflightMax: 1,
  inflightBytesMax: 1,
  uncommittedBytesMax: 1_000
}
const few: Settings = {
  ...defaultSettings,
  entriesBytesMax: 200,
  inflightMax: 3,
  inflightBytesMax: 500,
  uncommittedBytesMax: 10_000
}
const many: Settings = {
  ...defaultSettings,
  entriesBytesMax: 100_000,
  inflightMax: 64,
  inflightBytesMax: 1_000_000,
  uncommittedBytesMax: 1_000_000
}
