/**
 * The loads of `npm run bench`: closed-loop workers with one lock each, closed-loop workers on one hot lock, and
 * open-loop arrivals.
 */

export interface ClosedLoad {
  readonly name: string
  readonly kind: "own" | "hot"
  readonly workers: number
}

/** An open-loop load, whose rate is a percentage of the highest closed-loop throughput of the same round. */
export interface OpenLoad {
  readonly name: string
  readonly kind: "open"
  readonly percent: number
}

export type Load = ClosedLoad | OpenLoad

/** Returns the closed-loop loads. The hot lock load is included unless `only` is `own`. */
export const closedLoads = (workers: ReadonlyArray<number>, only: "all" | "own"): ReadonlyArray<ClosedLoad> => [
  ...workers.map((workers) => ({
    name: `${workers} worker${workers === 1 ? "" : "s"}`,
    workers,
    kind: "own" as const
  })),
  ...(only === "own" ? [] : [{ name: "hot, 32 workers", workers: 32, kind: "hot" as const }])
]

export const openLoads = (percents: ReadonlyArray<number>): ReadonlyArray<OpenLoad> =>
  percents.map((percent) => ({ name: `open, ${percent} %`, kind: "open", percent }))
