/**
 * Checks each node's memory, heap and disk usage for growth during a chaos run.
 */
import type { Sample } from "./Gauges.ts"
import { growth, judge, least, type Point } from "./Growth.ts"
import type { Finding } from "./load/Verdict.ts"

export interface Watched {
  /** Empty without `--gauges`. */
  readonly samples: ReadonlyArray<Sample>
  /** The start of the calm period, in which no node is killed, on the clock of the samples. */
  readonly calmAt: number
  readonly overAt: number
}

/** Considers only the calm period, without its first third, in which restarted nodes warm up. */
export const rising = (watched: Watched): ReadonlyArray<Finding> =>
  measured(watched).filter(({ verdict }) => verdict === "rises").map((grown) => ({
    rule: "growth",
    message: sayGrowth(grown)
  }))

const measured = ({ calmAt, overAt, samples }: Watched) => {
  const warmAt = calmAt + (overAt - calmAt) / 3
  return [...Map.groupBy(samples, ({ node }) => node)].flatMap(([node, of]) => {
    const calm = of.filter(({ at }) => at >= warmAt && at <= overAt)
    const ofLast = calm.filter(({ pid }) => pid === calm.at(-1)?.pid)
    const known = (of: (sample: Sample) => number | null): ReadonlyArray<Point> =>
      ofLast.flatMap((sample) => {
        const value = of(sample)
        return value === null ? [] : [{ at: sample.at, value }]
      })
    return [
      gauge(`${node} memory`, known(({ memoryMiB }) => memoryMiB), youngSpaceMiB),
      gauge(`${node} heap`, least(known(({ heapMiB }) => heapMiB), stretchMillis)),
      gauge(`${node} disk`, calm.map(({ at, diskMiB }) => ({ at, value: diskMiB })))
    ]
  })
}

/**
 * V8 doubles its young generation in one step of up to 64 MiB, which a lightly loaded node reaches only after minutes.
 * A step in the middle of the series raises the fitted line by 1.5 times its size. Real leaks show in the heap.
 */
const youngSpaceMiB = 1.5 * 64
const stretchMillis = 15_000

const gauge = (what: string, points: ReadonlyArray<Point>, mayRise?: number) => {
  const of = growth(points)
  return { what, ...of, most: Math.max(0, ...points.map(({ value }) => value)), verdict: judge(of, mayRise) }
}

const sayGrowth = ({ mean, most, perMinute, span, verdict, what }: ReturnType<typeof gauge>): string =>
  `${what.padEnd(12)} mean ${mean.toFixed(1)} MiB, at most ${most.toFixed(1)} MiB, ` +
  `${perMinute.toFixed(2)} MiB a minute over ${(span / 1_000).toFixed(0)} s: ${verdict}`

export const gauges = (watched: Watched): ReadonlyArray<string> =>
  watched.samples.length === 0
    ? []
    : [
      "In the last part of the run, in which no node was killed:",
      ...measured(watched).map((one) => `  ${sayGrowth(one)}`),
      ""
    ]
