/**
 * Decides whether data is current, stale or unknown. No other module does, and a page states something in the present
 * tense only if it is current.
 *
 * Data ages in two places: on a node that receives no updates from a leader, and in the page between two responses.
 */
import type { NodeView } from "../api/ClusterOverview.ts"

/** The latest data of a query, and the outcome of its latest request. */
export interface Polled<A> {
  readonly data: A | undefined
  /** When `data` arrived; 0 before the first response. */
  readonly receivedAt: number
  /** How old `data` already was when it arrived. */
  readonly ageMs: number
  /** The error of the last request, and its HTTP status, which is 0 without a response. */
  readonly error: string | undefined
  readonly status: number
  readonly isUnreachable: boolean
}

export type Freshness<A> =
  | { readonly kind: "current"; readonly data: A }
  | {
    readonly kind: "stale"
    readonly data: A
    readonly ageMs: number
    readonly cause: "behind" | "unresponsive" | "failed"
  }
  | { readonly kind: "unknown" }

/** How long a node may be out of date before its state is stale. A normal election takes less time. */
const stateAgeMsMax = 3000

/** The age at which a response is stale. It allows for busy nodes and for queries that run every 10 seconds. */
const responseAgeMsMax = 20_000

/** The age at which the cluster overview is stale. It is polled every second, and normally arrives at once. */
const overviewAgeMsMax = 5000

const freshnessWithin = (limitMs: number) => <A>(source: Polled<A>, now: number): Freshness<A> => {
  const { ageMs, data, error, isUnreachable, receivedAt } = source
  if (data === undefined) return { kind: "unknown" }
  const stale = { kind: "stale", data, ageMs: ageMs + now - receivedAt } as const
  if (isUnreachable) return { ...stale, cause: "unresponsive" }
  if (error !== undefined) return { ...stale, cause: "failed" }
  if (ageMs > 0 && stale.ageMs > stateAgeMsMax) return { ...stale, cause: "behind" }
  return stale.ageMs > limitMs ? { ...stale, cause: "unresponsive" } : { kind: "current", data }
}

export const freshnessOf = freshnessWithin(responseAgeMsMax)

export const overviewFreshnessOf = freshnessWithin(overviewAgeMsMax)

/** The data if it is current, and otherwise undefined. */
export const ifCurrent = <A>(freshness: Freshness<A>): A | undefined =>
  freshness.kind === "current" ? freshness.data : undefined

/**
 * Whether a node's counts of locks, sessions and grants were current when it reported them. A node of 0.9.0 reports no
 * age, so its counts are used while it has a leader.
 */
export const hasCurrentCounts = ({ leaderId, stateAgeMs }: Pick<NodeView, "leaderId" | "stateAgeMs">): boolean =>
  stateAgeMs === undefined ? leaderId !== null : stateAgeMs !== null && stateAgeMs <= stateAgeMsMax
