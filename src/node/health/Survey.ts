/**
 * The recent health reports of a cluster as one node knows them, and the limits beyond which a node is slow. A member
 * without a report, because it is down, is unknown: it counts as neither fast nor slow.
 */
import type { NodeId } from "../../raft/Membership.ts"
import type { HealthReport } from "../../transport/HealthReport.ts"

export interface Survey {
  readonly self: NodeId
  readonly members: ReadonlyArray<NodeId>
  readonly voters: ReadonlyArray<NodeId>
  /** Includes this node's own report. */
  readonly reports: ReadonlyMap<NodeId, HealthReport>
  readonly electionMillisMin: number
}

export interface Limits {
  readonly syncMillis: number
  readonly lagMillis: number
  readonly roundTripMillis: number
}

/**
 * From these values on, a node is diagnosed as slow. An operator who raises the election timeout expects pauses or long
 * links, so those limits grow with the timeout.
 */
export const slowLimits = ({ electionMillisMin }: Survey): Limits => ({
  syncMillis: 100,
  lagMillis: Math.max(30, electionMillisMin / 10),
  roundTripMillis: Math.max(150, electionMillisMin / 2)
})

/** From these values on, a node cannot serve requests in time. */
export const severeLimits = ({ electionMillisMin }: Pick<Survey, "electionMillisMin">): Limits => ({
  syncMillis: Math.max(1_000, electionMillisMin),
  lagMillis: Math.max(400, electionMillisMin),
  roundTripMillis: Math.max(500, electionMillisMin)
})

export const quorumOf = ({ voters }: Survey): number => Math.floor(voters.length / 2) + 1

export interface Link {
  /** Whether either end reports that the link is down. */
  readonly isDown: boolean
  /** The longer of the round trips that the two ends report; null if neither has measured one. */
  readonly roundTripMillis: number | null
}

export const linkBetween = ({ reports }: Survey, a: NodeId, b: NodeId): Link => {
  const endAt = (from: NodeId, to: NodeId) => reports.get(from)?.links.filter(({ peer }) => peer === to) ?? []
  const ends = [...endAt(a, b), ...endAt(b, a)]
  const measured = ends.flatMap(({ roundTripMillis }) => roundTripMillis ?? [])
  return {
    isDown: ends.some(({ isUp }) => !isUp),
    roundTripMillis: measured.length === 0 ? null : Math.max(...measured)
  }
}
