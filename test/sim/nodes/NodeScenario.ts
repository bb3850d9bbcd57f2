/**
 * The parameters of one run of complete nodes, as plain data. They extend those of the core harness with the faults
 * that only complete nodes can have. The field names are stored in `test/sim/regressions`.
 */
import { unpacedMax } from "../../../src/node/requests/RenewalPace.ts"
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { drawFaults, type Fault, faultKinds } from "../../../src/sim/FaultSchedule.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { clockSpreadMax, draw, production, type Scenario } from "../../../src/sim/Scenario.ts"

/** The faults that make one node slow, each with the cause that the cluster must name. */
export const slowCauses = {
  "slow-syncs": "disk",
  "hung-disk": "disk",
  "full-disk": "disk",
  "starve": "cpu",
  "slow-links": "link",
  "lossy-links": "link",
  "growing-delay": "link"
} as const

export const slowKinds = Object.keys(slowCauses) as ReadonlyArray<keyof typeof slowCauses>

/** The faults that may last for the whole run. Disk faults are the most frequent, because the node keeps serving. */
const lastingKinds = [...slowKinds, "hung-disk", "full-disk", "pause", "isolate", "stop"] as const

const repairKinds = ["corrupt", "corrupt-all", "diverge"] as const
const restartKinds = ["restart", "rolling-restart", "outage"] as const
const addedKinds = [...new Set([...lastingKinds, ...repairKinds, ...restartKinds, "overload", "gateway"] as const)]

export const nodeFaultKinds = [...new Set([...faultKinds, ...addedKinds, "export"] as const)]

export type NodeFaultKind = typeof nodeFaultKinds[number]
export type NodeFault = Fault<NodeFaultKind>

export interface NodeScenario extends Omit<Scenario, "faults"> {
  /**
   * Where faults occur, which determines what the cluster must achieve before they are healed:
   *
   * - `all`: on all nodes. The cluster must only be safe.
   * - `minority`: on a fixed minority. The cluster must also serve its clients within fixed bounds.
   * - `single`: only one kind of fault occurs. The cluster must also adapt to a slow node, and name the cause.
   * - `lasting`: the liveness mode injects the faults, and never heals them.
   */
  readonly scope: "all" | "minority" | "single" | "lasting"
  readonly faults: ReadonlyArray<NodeFault>
  /** Whether the faulty minority includes the node that is leader at the first fault. */
  readonly includesLeader: boolean
  /** Whether the run has no clients. A repair then has the same index as the snapshot that it replaces. */
  readonly isIdle: boolean
  /** The memory limit for lock state; 0 means unlimited. */
  readonly memoryBytesMax: number
  /** Whether admission control admits only two requests at a time, so that a few clients cause a backlog. */
  readonly hasTinyWindow?: boolean
}

export const drawNodeScenario = (seed: number): NodeScenario => {
  const rng = new Rng(~seed)
  return { ...withAnyScope(seed, rng), hasTinyWindow: rng.chance(0.25) }
}

const withAnyScope = (seed: number, rng: Rng): NodeScenario => {
  const share = rng.next()
  if (share < 0.6) return withAllFaulty(seed, rng)
  if (share < 0.85) return withFaultyMinority(seed, rng)
  return withSingleFault(
    seed,
    rng.pick([...slowKinds, ...repairKinds, "diverge", "outage", "outage", "rolling-restart"])
  )
}

const withAllFaulty = (seed: number, rng: Rng): NodeScenario => {
  const core = draw(seed)
  // Real clients need quiet periods to acquire locks that they can then lose.
  const faultyMillis = 2 * core.faultyMillis
  const kinds = ["restart" as const, ...addedKinds.filter(() => rng.chance(0.4))]
  const faults = [
    ...core.faults.map((fault) => ({ ...fault, atMillis: 2 * fault.atMillis })),
    ...drawFaults(rng, { kinds, gapMillisMax: faultyMillis / 3, untilMillis: faultyMillis }),
    ...core.voters > 1 && rng.chance(0.3) ? [faultAt(rng, faultyMillis / 6, rng.pick(lastingKinds), faultyMillis)] : [],
    // An export uses real files, and takes longer than the rest of the run.
    ...rng.chance(0.05) ? [faultAt(rng, rng.between(faultyMillis / 2, faultyMillis - 1), "export", 0)] : []
  ]
  return {
    ...core,
    scope: "all",
    faultyMillis,
    faults: faults.toSorted((a, b) => a.atMillis - b.atMillis),
    includesLeader: false,
    isIdle: false,
    memoryBytesMax: rng.pick([0, 30_000])
  }
}

const clusterWideKinds = new Set<NodeFaultKind>(["corrupt-all", "outage", "rolling-restart", "export"])

const withFaultyMinority = (seed: number, rng: Rng): NodeScenario => {
  const [healthy, millis] = [healthyCluster(seed, rng), 14_000]
  const some = nodeFaultKinds.filter((kind) => !clusterWideKinds.has(kind) && rng.chance(0.25))
  const brief = drawFaults(rng, { kinds: [...some, "heal", "gateway"], gapMillisMax: 3_000, untilMillis: millis })
  const faults = [faultAt(rng, 0, rng.pick(lastingKinds), millis), ...brief]
  return {
    ...healthy,
    scope: "minority",
    clients: { ...healthy.clients, count: 3, ttlMillis: 1_200, thinkMillisMax: 400, waitMillisMax: 30_000 },
    faultyMillis: healthyMillis + millis,
    faults: faults.map((fault) => ({ ...fault, atMillis: healthyMillis + fault.atMillis }))
  }
}

export const withSingleFault = (seed: number, kind: NodeFaultKind): NodeScenario => {
  const rng = new Rng(~seed).fork()
  const healthy = healthyCluster(seed, rng)
  const isRepair = repairKinds.some((other) => other === kind)
  const [rounds, millis] = isRepair ? [kind === "diverge" ? 1 : 3, 3_000] : [1, kind === "outage" ? 10_000 : 20_000]
  return {
    ...healthy,
    ...isRepair ? { isIdle: rng.chance(0.3), syncMillisMax: rng.pick([3, 20]) } : { voters: 3, snapshotMillis: 0 },
    // The run continues for long enough that a holder notices a lost lock.
    faultyMillis: healthyMillis + rounds * millis + (kind === "outage" ? 8_000 : 5_000),
    faults: Array.from({ length: rounds }, (_, round) => faultAt(rng, healthyMillis + round * millis, kind, millis))
  }
}

/** The time before the first fault, if the run checks liveness. */
export const healthyMillis = 4_000

/** A cluster with production timeouts, fast disks and links, and no operator. */
const healthyCluster = (seed: number, rng: Rng): NodeScenario => ({
  ...draw(seed),
  scope: "single",
  voters: rng.pick([3, 3, 3, 5]),
  learners: 0,
  spares: 0,
  changeMillis: 0,
  readMillis: 600,
  settings: { ...defaultSettings, retainedEntries: rng.pick([0, 40, 10_000]), inflightMax: rng.pick([16, 256]) },
  timings: production,
  unpacedMax,
  delayMillisMax: 4,
  syncMillisMax: 3,
  restartMillisMax: 200,
  snapshotMillis: rng.pick([0, 400]),
  huntsLeaders: false,
  installCrashRate: 0,
  moveRate: 0,
  clockSpread: clockSpreadMax,
  faults: [],
  includesLeader: rng.chance(0.6),
  isIdle: false,
  memoryBytesMax: 0
})

const faultAt = (rng: Rng, atMillis: number, kind: NodeFaultKind, millis: number): NodeFault => (
  { atMillis: Math.round(atMillis), kind, node: rng.between(0, 999) / 1000, other: rng.between(0, 999) / 1000, millis }
)
