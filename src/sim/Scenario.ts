/**
 * What one run is like, as plain data: size, network, disks, clocks, clients, and the faults with their times. The
 * seed draws everything. Each kind of fault is absent in some runs, so that none can hide another ("swarm testing").
 */
import { unpacedMax } from "../node/requests/RenewalPacer.ts"
import { defaultSettings, type Settings } from "../raft/RaftState.ts"
import { drawFaults, type Fault, type FaultKind, faultKinds } from "./Fault.ts"
import { Rng } from "./Rng.ts"

export interface Scenario {
  readonly seed: number
  /** The founders. */
  readonly voters: number
  /** Nodes that ask to join, and begin as learners. */
  readonly learners: number
  readonly settings: Settings
  readonly timings: Timings
  /** Nodes that start without a list of members, or with one that is longer than that of the founders. */
  readonly spares: number
  readonly hasLongLists: boolean
  /** How often the operator changes the membership or transfers leadership; 0 is never. */
  readonly changeMillis: number
  /** Network. */
  readonly lossRate: number
  readonly duplicateRate: number
  readonly delayMillisMax: number
  /** How often a message is very late. */
  readonly lateRate: number
  /** How often a cut leaves the connection half-open: it stands, and what is sent over it is lost. */
  readonly halfOpenRate: number
  /** Disks: how long a sync takes at most, until everything is mended. */
  readonly syncMillisMax: number
  /** How long after the start the last node starts. */
  readonly startMillisMax: number
  readonly faults: ReadonlyArray<Fault>
  /** How long a node is down at most. */
  readonly restartMillisMax: number
  /** Whether a new leader is often struck just after its election. */
  readonly huntsLeaders: boolean
  /** How long faults go on. Then everything is mended, and the cluster must recover. */
  readonly faultyMillis: number
  /** Load beside the clients: empty entries and reads, given to every node that believes it is the leader. */
  readonly proposeMillis: number
  readonly readMillis: number
  readonly clients: Clients
  /** How often each node takes a snapshot; 0 is never. */
  readonly snapshotMillis: number
  /** The longest that a snapshot is in transit, and how often it is lost. */
  readonly transferMillisMax: number
  readonly transferLossRate: number
  /** How often a node is struck just as it installs a snapshot. */
  readonly installCrashRate: number
  /** How often a crash ends only the process: the next process still sees what was not synced. */
  readonly killRate: number
  /** How often a node has another address when it is back. Those that are up are not told. */
  readonly moveRate?: number
  /** How many renewals a node accepts before it delays them to its pace. */
  readonly unpacedMax: number
  /** How far apart the clocks run: 0.3 is from 0.7 to 1.3 of real time, 1 from half of it to twice. */
  readonly clockSpread: number
}

/** In milliseconds of the node's own clock. */
export interface Timings {
  readonly electionMillisMin: number
  readonly electionMillisMax: number
  readonly lostLeaderMillisMin: number
  readonly lostLeaderMillisMax: number
  readonly heartbeatMillis: number
  readonly clockTickMillis: number
}

/**
 * The clients. Each waits for locks, holds and releases them, and now and then retries, hangs up, pauses or vanishes.
 */
export interface Clients {
  readonly count: number
  readonly locks: number
  readonly ttlMillis: number
  /** The longest that a client does nothing, waits for a lock, and holds one. */
  readonly thinkMillisMax: number
  readonly waitMillisMax: number
  readonly holdMillisMax: number
  /** How long a client waits for an answer before it asks again. */
  readonly patienceMillis: number
  /** How often a visit ends with a hang-up, a pause, or the end of the client. */
  readonly cancelRate: number
  readonly pauseRate: number
  readonly vanishRate: number
  /**
   * How often a client takes a lock back, takes several permits, changes a limit, or asks for a second lock while it
   * keeps the first; 0 is never.
   */
  readonly powerRate: number
  /** Whether some clients take a lock back at once. Then only its token protects a resource. */
  readonly takesAtOnce: boolean
  /** Between a client and a node, in both directions. */
  readonly lossRate: number
  readonly duplicateRate: number
}

/** The faults that a run may lack. Healing is in every run. */
const kinds: ReadonlyArray<FaultKind> = faultKinds.filter((kind) => kind !== "heal")

/** When leaders fall one after the other, the logs differ most. */
const onlyLeaders: ReadonlyArray<FaultKind> = ["crash-leader", "isolate-leader", "isolate-leader", "heal", "heal"]

/** Shorter than in production, so that much happens in little time. */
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
 * The promises on time hold if no clock is further from real time than this: a client gives a lock up at 90 % of its
 * TTL by its own clock, and 0.9 / 0.95 is less than 1 / 1.05.
 */
export const clockSpreadMax = 0.05

/** The rate of the slowest clock. */
export const slowestRate = ({ clockSpread }: Pick<Scenario, "clockSpread">): number => Math.max(0.5, 1 - clockSpread)

/** Draws the rate of one clock. */
export const drawRate = (scenario: Pick<Scenario, "clockSpread">, rng: Rng): number => {
  const slowest = slowestRate(scenario)
  return slowest + (1 + scenario.clockSpread - slowest) * rng.next()
}

/**
 * Whether a holder may rely on its lock until it hears otherwise: no other client takes it at once, and the promises on
 * time hold.
 */
export const isReliable = (scenario: Pick<Scenario, "clients" | "clockSpread">): boolean =>
  isPunctual(scenario) && !takesAtOnce(scenario)

export const takesAtOnce = ({ clients }: Pick<Scenario, "clients">): boolean =>
  clients.powerRate > 0 && clients.takesAtOnce

/** Whether the promises on time hold in this scenario. */
export const isPunctual = ({ clockSpread }: Pick<Scenario, "clockSpread">): boolean => clockSpread <= clockSpreadMax

export const draw = (seed: number): Scenario => {
  const rng = new Rng(seed)
  // Each part has its own generator, so that one more draw in one part does not change the others.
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
    ...drawTrouble(rng.fork(), timings === fast ? 1 : 4, faultyMillis),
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
 * A sole voter commits without waiting for anybody. With small messages its learners would never catch up while there
 * is load.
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
  patient({
    count: rng.pick([0, 2, 3, 6]),
    locks: rng.pick([1, 2, 4]),
    ttlMillis: rng.pick([400, 900]) * scale,
    thinkMillisMax: rng.pick([20, 200]) * scale,
    waitMillisMax: rng.pick([0, 300, 2000]) * scale,
    holdMillisMax: rng.pick([20, 150, 600]) * scale,
    patienceMillis: rng.pick([60, 250]) * scale,
    cancelRate: sometimes(rng, 0.5, () => 0.2),
    pauseRate: sometimes(rng, 0.5, () => 0.1),
    vanishRate: sometimes(rng, 0.5, () => 0.05),
    lossRate: sometimes(rng, 0.5, () => rng.next() * 0.3),
    duplicateRate: sometimes(rng, 0.6, () => rng.next() * 0.4),
    powerRate: rng.pick([0, 0, 0.3, 0.8]),
    takesAtOnce: rng.chance(0.2)
  })

/** A holder that loses its lock at once hears so with a renewal. So there the holders keep their locks until then. */
const patient = (clients: Clients): Clients =>
  takesAtOnce({ clients }) ? { ...clients, holdMillisMax: 2 * clients.ttlMillis } : clients

const drawTrouble = (rng: Rng, scale: number, untilMillis: number) => {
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
