/**
 * The parameters of a run in liveness mode, as plain data. A quorum stays connected and keeps its latency, and the
 * other nodes keep their faults until the run ends. All timings are the production defaults.
 */
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { draw, production, type Scenario } from "../../../src/sim/Scenario.ts"

const processKinds = ["kill", "freeze", "crash-loop", "slow-disk", "hung-disk", "full-disk"] as const
const linkKinds = ["cut", "drop-sent", "drop-received", "drop-both", "flap"] as const

/** Faults name the voters by rank: the leader at the time of the faults has rank 0. */
export type LastingFault =
  | { readonly kind: typeof processKinds[number]; readonly rank: number }
  | { readonly kind: typeof linkKinds[number]; readonly rank: number; readonly peerRank: number }

export interface LivenessScenario extends Scenario {
  readonly liveness: {
    readonly harness: "core" | "node"
    /** By the positions of both nodes. The last position is that of a node that joins. */
    readonly roundTripMillis: ReadonlyArray<ReadonlyArray<number>>
    readonly syncMillis: ReadonlyArray<number>
    /** Whether the load pauses around the faults, so that all logs are equal in the election. */
    readonly isIdle: boolean
    readonly faults: ReadonlyArray<LastingFault>
  }
}

export const range = (length: number): ReadonlyArray<number> => Array.from({ length }, (_, at) => at)

export const drawLivenessScenario = (harness: "core" | "node", seed: number): LivenessScenario => {
  const rng = new Rng(~seed).fork()
  const voters = rng.pick([3, 3, 4, 5, 5, 5, 6, 7])
  const hasSnapshots = rng.chance(0.2)
  return {
    ...draw(seed),
    ...noTransientFaults,
    voters,
    learners: 0,
    spares: 1,
    timings: production,
    settings: { ...defaultSettings, ...hasSnapshots && { retainedEntries: 0 } },
    snapshotMillis: hasSnapshots ? 2_000 : 0,
    liveness: { harness, ...drawLatency(rng, voters + 1), isIdle: rng.chance(0.5), faults: drawFaults(rng, voters) }
  }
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

const drawLatency = (rng: Rng, nodes: number) => {
  const [roundTrip, sync] = [rng.pick([0, 20, 60, 100, 210, 300, 300]), rng.pick([0, 0, 30, 100, 200, 200])]
  const shares = rng.pick([[1], [0.02, 0.3, 0.7, 1, 1]])
  const upTo = (millis: number) => range(nodes).map(() => Math.round(millis * rng.pick(shares)))
  const drawn = range(nodes).map(() => upTo(roundTrip))
  return {
    roundTripMillis: range(nodes).map((a) => range(nodes).map((b) => drawn[Math.min(a, b)]![Math.max(a, b)]!)),
    syncMillis: upTo(sync)
  }
}

const drawFaults = (rng: Rng, voters: number): ReadonlyArray<LastingFault> => {
  const minority = range(Math.floor((voters - 1) / 2))
  const share = rng.next()
  if (share < 0.3) return [{ kind: "kill", rank: 0 }]
  // The leader reaches a bare quorum that includes faulty disks. Independent draws would rarely produce that.
  if (share < 0.45) {
    const unreachable = range(voters).slice(-minority.length)
    return [
      ...minority.slice(1).map((rank) => ({ kind: rng.pick(["hung-disk", "hung-disk", "slow-disk"] as const), rank })),
      ...unreachable.map((peerRank) => ({ kind: rng.pick(linkKinds), rank: 0, peerRank }))
    ]
  }
  return (rng.chance(0.8) ? minority : minority.map((rank) => rank + 1)).flatMap((rank) => [
    ...rng.chance(0.75) ? [{ kind: rng.pick(processKinds), rank }] : [],
    ...range(voters)
      .filter((peerRank) => peerRank !== rank && rng.chance(0.45))
      .map((peerRank) => ({ kind: rng.pick(linkKinds), rank, peerRank }))
  ])
}
