/**
 * The policy of leader placement, as pure functions: which voter would commit fastest, whether the gain justifies an
 * election, and how long the previous transfer postpones the next.
 *
 * A transfer is an ordinary election, so a wrong prediction costs time but is never unsafe.
 */
import type { Term } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import type { Impairments } from "../../raft/RaftState.ts"
import type { PastTransfer } from "../../transport/HealthReport.ts"
import { isRunning, isSick, isTooSlow } from "./Diagnosis.ts"
import { linkBetween, quorumOf, type Survey } from "./Survey.ts"

export interface Move {
  readonly to: NodeId
  /** Whether the leader cannot serve requests in time, has a diagnosis, or is only farther from its quorum. */
  readonly reason: "too-slow" | "sick" | "distant"
  /** The predicted commit times with the current leader and with the target. */
  readonly fromMillis: number
  readonly toMillis: number
}

/** The other voters that should not become leader. */
export const impairmentsIn = (survey: Survey): Impairments => {
  const others = survey.voters.filter((id) => id !== survey.self)
  return new Map([
    ...others.filter((id) => !isRunning(survey, id)).map((id) => [id, "down"] as const),
    ...others.filter((id) => isSick(survey, id)).map((id) => [id, "sick"] as const),
    ...others.filter((id) => survey.reports.get(id)?.isDiverged).map((id) => [id, "diverged"] as const)
  ])
}

/** Returns the transfer that this leader should make, if any. `candidates` are the voters that could take over now. */
export const bestMove = (survey: Survey, candidates: ReadonlyArray<NodeId>): Move | null => {
  const { electionMillisMin, self } = survey
  const impairments = impairmentsIn(survey)
  const [best] = candidates
    .filter((id) => !impairments.has(id))
    .map((to) => ({ to, toMillis: commitMillis(survey, to, Infinity) }))
    .toSorted((a, b) => a.toMillis - b.toMillis)
  // An election needs the same syncs and round trips as a commit, and would time out.
  if (best === undefined || best.toMillis >= electionMillisMin) return null
  const moveIfFaster = (reason: Move["reason"], fromMillis: number, ratio: number): Move | null =>
    fromMillis >= ratio * best.toMillis && fromMillis - best.toMillis >= gainMillisMin
      ? { ...best, reason, fromMillis }
      : null
  const whileSick = isSick(survey, self)
    ? moveIfFaster(isTooSlow(survey, self) ? "too-slow" : "sick", commitMillis(survey, self, 0), 3)
    : null
  // A healthy leader's own lag and syncs result from its load, which would slow any other leader as much.
  return whileSick ?? moveIfFaster("distant", quorumMillis(survey, self, 0), 1.5)
}

const gainMillisMin = 20

/**
 * Predicts the commit time with `leader`. The leader's own sync counts even if its followers form a quorum, because
 * one more failure would make every commit wait for that sync.
 *
 * `unknownMillis` stands for a missing figure. It is 0 for the current leader and infinite for a candidate, so that an
 * unknown member never causes a move.
 */
const commitMillis = (survey: Survey, leader: NodeId, unknownMillis: number): number => {
  const report = survey.reports.get(leader)
  if (report === undefined) return unknownMillis
  return report.lagMillis + Math.max(report.syncMillis, quorumMillis(survey, leader, unknownMillis))
}

/** Predicts the time until enough followers have acknowledged an entry to form a quorum with `leader`. */
const quorumMillis = (survey: Survey, leader: NodeId, unknownMillis: number): number => {
  const acknowledgments = survey.voters.filter((id) => id !== leader).map((id) => {
    const { isDown, roundTripMillis } = linkBetween(survey, leader, id)
    const report = survey.reports.get(id)
    const processing = report === undefined ? unknownMillis : report.lagMillis + report.syncMillis
    return isDown ? Infinity : (roundTripMillis ?? unknownMillis) + processing
  })
  return [0, ...acknowledgments].toSorted((a, b) => a - b)[quorumOf(survey) - 1] ?? Infinity
}

/** Whether the cluster's previous transfer still rules out this move by the leader of `term`. */
export const isPostponed = ({ reason }: Move, previous: PastTransfer | null, term: Term): boolean => {
  if (previous === null) return false
  const { agoMillis, automaticCount } = previous
  // An operator's choice ends with the term of the chosen leader.
  if (automaticCount === 0) return reason === "distant" && term <= previous.term + 1 && agoMillis < requestedMillis
  const [min, max] = backoffRanges[reason]
  return agoMillis < Math.min(min * 2 ** (automaticCount - 1), max)
}

/** The number of automatic transfers in a row, including the one that starts now. */
export const nextAutomaticCount = (previous: PastTransfer | null): number =>
  previous === null || previous.agoMillis >= 2 * backoffMillisMax ? 1 : previous.automaticCount + 1

const requestedMillis = 10 * 60_000
const backoffMillisMax = 15 * 60_000

/** The wait after the first automatic transfer, and the limit up to which the wait doubles with each further one. */
const backoffRanges: Readonly<Record<Move["reason"], readonly [min: number, max: number]>> = {
  "too-slow": [5_000, 60_000],
  "sick": [5_000, backoffMillisMax],
  "distant": [60_000, backoffMillisMax]
}
