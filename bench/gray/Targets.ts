/**
 * Computes the figures of one case from its acquires, and compares them with the targets for a slow node.
 */
import { distribution } from "../../test/support/Distribution.ts"
import { type Acquire, type Report, settings } from "./Load.ts"

export interface Figures {
  /** The number of holders that lost their locks, for each TTL in `ttlsSeconds`. */
  readonly lost: ReadonlyArray<number>
  /** The longest time during the fault in which no client was granted a lock. */
  readonly gapMillis: number
  /** The same for the single client that waited longest. */
  readonly clientGapMillis: number
  readonly healthyMillis: number | null
  /** The median latency once the cluster has had time to adapt. Null if most of those acquires were not granted. */
  readonly adaptedMillis: number | null
}

export interface Row extends Figures {
  readonly fault: string
  readonly role: string
  readonly system: string
  /** When the status first named the cause, or null if it never did. Absent if the system has no diagnosis. */
  readonly diagnosedMillis?: number | null
}

const ttlsSeconds = [...new Set(settings.holderTtlSeconds)]

/** The time that a cluster has to adapt to a fault and to name its cause. */
export const adaptMillis = 15_000

const gapMillisMax = 2_000
const slowdownMax = 2

/** The healthy latency is measured in this period before the fault, which follows the warm-up. */
const healthyWindowMillis = 2_000

/** An acquire without a grant counts as infinitely slow. */
const medianLatency = (acquires: ReadonlyArray<Acquire>, from: number, to: number): number | null => {
  const started = acquires.filter(({ startedAt }) => startedAt >= from && startedAt < to)
  const { p50 } = distribution(started.map(({ grantedAt, startedAt }) => (grantedAt ?? Number.MAX_VALUE) - startedAt))
  return p50 < Number.MAX_VALUE ? p50 : null
}

const longestGap = (acquires: ReadonlyArray<Acquire>, faultMillis: number): number => {
  const grants = acquires.map(({ grantedAt }) => grantedAt ?? Infinity).filter((at) => at > 0 && at < faultMillis)
  const times = [0, ...grants.toSorted((a, b) => a - b), faultMillis]
  return times.reduce((longest, at, position) => Math.max(longest, at - (times[position - 1] ?? 0)), 0)
}

export const figuresOf = ({ acquires, lostTtlSeconds }: Report, faultMillis: number): Figures => ({
  lost: ttlsSeconds.map((ttl) => lostTtlSeconds.filter((lost) => lost === ttl).length),
  gapMillis: longestGap(acquires, faultMillis),
  clientGapMillis: Math.max(
    ...[...Map.groupBy(acquires, ({ client }) => client).values()].map((own) => longestGap(own, faultMillis))
  ),
  healthyMillis: medianLatency(acquires, -healthyWindowMillis, 0),
  adaptedMillis: medianLatency(acquires, adaptMillis, faultMillis)
})

/** Whether each target is met. A system without a diagnosis has no verdict for it. */
const verdictsOf = ({ adaptedMillis, diagnosedMillis, gapMillis, healthyMillis, lost }: Row) => ({
  locks: lost.every((count) => count === 0),
  gap: gapMillis <= gapMillisMax,
  latency: adaptedMillis !== null && healthyMillis !== null && adaptedMillis <= slowdownMax * healthyMillis,
  diagnosis: diagnosedMillis === undefined ? null : diagnosedMillis !== null && diagnosedMillis <= adaptMillis
})

export const missesTarget = (row: Row): boolean => Object.values(verdictsOf(row)).includes(false)

export const head = [
  "fault",
  "node",
  "system",
  `locks lost (TTL ${ttlsSeconds.map((ttl) => `${ttl} s`).join(", ")})`,
  "no grant, s",
  "worst client, s",
  "p50 ms, healthy → slow",
  "cause named, s"
]

const seconds = (millis: number): string => (millis / 1_000).toFixed(1)

/** The cells of a row, with a check mark or a cross for each target. */
export const cellsOf = (row: Row): ReadonlyArray<string> => {
  const { diagnosis, gap, latency, locks } = verdictsOf(row)
  const marked = (text: string, isMet: boolean) => `${text} ${isMet ? "✓" : "✗"}`
  const { adaptedMillis, diagnosedMillis = null, healthyMillis } = row
  return [
    row.fault,
    row.role,
    row.system,
    marked(row.lost.join(", "), locks),
    marked(seconds(row.gapMillis), gap),
    seconds(row.clientGapMillis),
    marked([healthyMillis, adaptedMillis].map((millis) => millis?.toFixed(1) ?? "no grant").join(" → "), latency),
    diagnosis === null ? "" : marked(diagnosedMillis === null ? "never" : seconds(diagnosedMillis), diagnosis)
  ]
}
