/**
 * The scenario of one seed of the load simulation: the bottleneck, the commit latency and the load. Rates and window
 * sizes are `scale` times smaller than those of a real cluster, which keeps all delays and makes a run cheap.
 */
import { Rng } from "../../../src/sim/Rng.ts"

export const scale = 32

/** In requests per second. */
export const capacity = 8_000 / scale

/** The load starts after this time, in which the bystanders take their locks. */
export const warmUpMillis = 1_000

export type Bottleneck = "cpu" | "disk" | "link"

/** What a call does, and how many requests that takes. */
export const requestsPerCall = { plain: 2, "short wait": 2, nested: 4, "own session": 3 } as const

export type CallKind = keyof typeof requestsPerCall

export interface Latency {
  readonly kind: "constant" | "jittery" | "uneven" | "stepped" | "stalled"
  readonly syncMillis: number
  /** The one-way delay between nodes. */
  readonly linkMillis: number
  /** When a step or a stall begins. */
  readonly atMillis: number
  readonly stallMillis: number
}

export interface LoadScenario {
  readonly seed: number
  readonly bottleneck: Bottleneck
  readonly latency: Latency
  readonly clients: number
  /** Whether the clients connect to all nodes, or only to the leader. */
  readonly isSpread: boolean
  /** Whether the clients use streams, and so retry after `overloaded`, or plain HTTP. */
  readonly resends: boolean
  readonly calls: ReadonlyArray<CallKind>
  /**
   * Below the capacity: `steady` calls and renewals, or `waves` of renewals among steady calls. Above it: a `burst` of
   * calls at once, a lasting `flood` of calls, or more and more `sessions` to renew.
   */
  readonly load: "steady" | "waves" | "burst" | "flood" | "sessions"
  /** The mean load as a multiple of the capacity. */
  readonly utilization: number
  /** The part of that load that consists of renewals. */
  readonly renewalShare: number
  readonly renewalMillis: number
  readonly loadMillis: number
  /** When the leader transfers its leadership. The clients stay with their nodes. */
  readonly transferAtMillis?: number
}

export const isOverload = ({ utilization }: LoadScenario): boolean => utilization > 1

/** Two seeds in three stay below the capacity. */
export const drawScenario = (seed: number): LoadScenario => {
  const rng = new Rng(seed).fork()
  const pick = <const A>(...choices: ReadonlyArray<A>): A => choices[rng.between(0, choices.length - 1)]!
  const isBelow = seed % 3 !== 0
  const load = isBelow ? pick("steady", "steady", "waves") : pick("burst", "flood", "sessions")
  const kinds = isBelow ? ["stepped", "stalled"] as const : []
  const latency: Latency = {
    kind: pick("constant", "jittery", "uneven", ...kinds),
    syncMillis: isBelow ? pick(2, 20, 50, 100) : pick(2, 20, 50),
    linkMillis: isBelow ? pick(0, 0, 10, 40) : pick(0, 10),
    atMillis: warmUpMillis + rng.between(1_500, 2_500),
    stallMillis: rng.between(1_000, 4_000)
  }
  const stallMillis = latency.kind === "stalled" ? latency.stallMillis : 0
  return {
    seed,
    bottleneck: pick("cpu", "cpu", "disk", "link"),
    latency,
    clients: pick(1, 4, 30),
    isSpread: rng.chance(0.5),
    resends: rng.chance(0.5),
    calls: pick(["plain"], ["short wait"], ["plain", "short wait", "nested", "own session"]),
    load,
    utilization: isBelow ? rng.between(20, 69) / 100 : rng.between(15, 30) / 10,
    renewalShare: isBelow ? load === "waves" ? 0.9 : pick(0, 0.3, 0.9) : 0,
    renewalMillis: load === "waves" ? pick(1_667, 5_000) : 1_667,
    loadMillis: { steady: 5_000 + 2 * stallMillis, waves: 10_000, burst: 3_000, flood: 4_000, sessions: 14_000 }[load]
  }
}

/** The duration of a sync that starts at the given time. It is the same in every run of the scenario. */
export const syncMillisAt = ({ latency, seed }: LoadScenario, millis: number): number => {
  const { atMillis, kind, stallMillis, syncMillis } = latency
  switch (kind) {
    case "constant":
      return syncMillis
    case "jittery":
      return syncMillis * (0.2 + 1.3 * new Rng(seed + Math.floor(millis / 50)).fork().next())
    case "uneven":
      return millis % 3_000 < 200 ? 1 : syncMillis
    case "stepped":
      return millis < atMillis ? 1 : syncMillis
    case "stalled":
      return syncMillis + (millis < atMillis ? 0 : Math.max(0, atMillis + stallMillis - millis))
  }
}
