/**
 * Names the slow nodes and links in a survey, each in one sentence, and decides whether clients should avoid a node.
 * These functions are pure; `ClusterHealth.ts` requires their results to persist before it reports them.
 */
import type { NodeId } from "../../raft/Membership.ts"
import type { HealthReport } from "../../transport/HealthReport.ts"
import type { AdmissionReadings } from "../admission/AdmissionControl.ts"
import { linkBetween, quorumOf, severeLimits, slowLimits, type Survey } from "./Survey.ts"

export const causes = ["disk", "cpu", "link", "certificate", "corruption", "divergence", "overload"] as const

export interface Diagnosis {
  readonly nodeId: NodeId
  readonly cause: typeof causes[number]
  /** The other end, if a single link is at fault. */
  readonly peer?: NodeId
  /** One sentence that starts with the node's name. */
  readonly message: string
}

export const diagnose = (survey: Survey): ReadonlyArray<Diagnosis> => {
  const { members } = survey
  const others = members.filter((id) => slowPeerLinks(survey, id) === null)
  return [
    ...members.flatMap((id) => [slowDisk(survey, id), slowProcess(survey, id), slowPeerLinks(survey, id)]),
    ...others.flatMap((a, at) => others.slice(at + 1).map((b) => faultyLink(survey, a, b)))
  ].filter((diagnosis) => diagnosis !== null)
}

/**
 * Whether the node is slow for a reason of its own. A busy process is not sick, because the load would follow the
 * leadership to another node.
 */
export const isSick = (survey: Survey, id: NodeId): boolean =>
  slowDisk(survey, id) !== null || isStarved(survey, id) || slowPeerLinks(survey, id) !== null

/** Whether the node's disk, its process or its link to the leader is too slow to serve requests in time. */
export const isTooSlow = (survey: Survey, id: NodeId): boolean => {
  const report = survey.reports.get(id)
  if (report === undefined) return false
  const limits = severeLimits(survey)
  const toLeader = report.leader === null ? null : linkBetween(survey, id, report.leader).roundTripMillis
  return report.syncMillis >= limits.syncMillis || (!report.isBusy && report.lagMillis >= limits.lagMillis) ||
    (toLeader ?? 0) >= limits.roundTripMillis
}

/**
 * Whether clients should leave this node. That helps only if the other voters can commit in time without this node. If
 * all nodes share slow storage or an overload, they all stay ready.
 */
export const shouldReportUnready = (survey: Survey): boolean => {
  const { reports, self, voters } = survey
  if (!isTooSlow(survey, self)) return false
  const withoutLag = { ...survey, reports: new Map(reports).set(self, { ...reports.get(self)!, lagMillis: 0 }) }
  // If lag is the only cause, a voter that is halfway to the limit would exceed it with this node's clients.
  const lagMillisMax = isTooSlow(withoutLag, self) ? Infinity : severeLimits(survey).lagMillis / 2
  const serving = voters.filter((id) => {
    const { lagMillis = 0, leader = null } = reports.get(id) ?? {}
    return leader !== null && !isTooSlow(survey, id) && lagMillis < lagMillisMax
  })
  return serving.length >= quorumOf(survey)
}

/** Whether this node should let another voter campaign first. */
export const shouldDelayCandidacy = (survey: Survey): boolean =>
  isSick(survey, survey.self) && survey.voters.some((id) => survey.reports.has(id) && !isSick(survey, id))

export const diagnosis = (nodeId: NodeId, cause: Diagnosis["cause"], text: string): Diagnosis => ({
  nodeId,
  cause,
  message: `${nodeId}: ${text}`
})

const slowDisk = (survey: Survey, id: NodeId): Diagnosis | null => {
  const { isDiskFull, isLogLost, lagMillis = 0, syncMillis: millis = 0 } = survey.reports.get(id) ?? {}
  if (isLogLost) return diagnosis(id, "disk", "its log was deleted or replaced")
  if (isDiskFull) return diagnosis(id, "disk", "the disk is full")
  // A process that is often paused also takes long to notice a completed sync.
  if (millis < Math.max(slowLimits(survey).syncMillis, 3 * lagMillis)) return null
  const text = millis < hungMillis
    ? `disk syncs take ${duration(millis)}`
    : `a disk sync has taken more than ${duration(millis)}, so the disk may be hung`
  return diagnosis(id, "disk", text)
}

const hungMillis = 10_000

const slowProcess = (survey: Survey, id: NodeId): Diagnosis | null => {
  const report = survey.reports.get(id)
  if (report === undefined || (!isStarved(survey, id) && report.lagMillis < severeLimits(survey).lagMillis)) return null
  const condition = report.isBusy ? "overloaded" : "starved of CPU"
  return diagnosis(id, "cpu", `the process is ${condition}, and its event loop lags by ${duration(report.lagMillis)}`)
}

/** Whether the process lags without using the CPU, and far more than another member. Busy machines lag everywhere. */
const isStarved = (survey: Survey, id: NodeId): boolean => {
  const report = survey.reports.get(id)
  if (report === undefined || report.isBusy || report.lagMillis < slowLimits(survey).lagMillis) return false
  const isFarFaster = ({ lagMillis }: HealthReport) => lagMillis * 4 <= report.lagMillis
  return [...survey.reports.values()].some(isFarFaster)
}

/** Blames a node's own network if each of its links is slow or down, while two other members have a fast link. */
const slowPeerLinks = (survey: Survey, id: NodeId): Diagnosis | null => {
  const limit = slowLimits(survey).roundTripMillis
  const others = survey.members.filter((other) => other !== id)
  const links = others.map((other) => linkBetween(survey, id, other))
  const slow = links.map(({ roundTripMillis }) => roundTripMillis ?? 0).filter((millis) => millis >= limit)
  if (slow.length === 0 || links.some(({ isDown, roundTripMillis }) => !isDown && (roundTripMillis ?? 0) < limit)) {
    return null
  }
  const isFast = (a: NodeId, b: NodeId) => {
    const { isDown, roundTripMillis } = linkBetween(survey, a, b)
    return !isDown && (roundTripMillis ?? Infinity) < limit
  }
  if (!others.some((a) => others.some((b) => isFast(a, b)))) return null
  return diagnosis(id, "link", `round trips to its peers take ${duration(Math.min(...slow))}`)
}

/** Describes a slow or missing link from the side of the follower, which is the node whose clients are affected. */
const faultyLink = (survey: Survey, a: NodeId, b: NodeId): Diagnosis | null => {
  if (!isRunning(survey, a) || !isRunning(survey, b)) return null
  const isLeader = (id: NodeId) => [...survey.reports.values()].some(({ leader }) => leader === id)
  const [nodeId, peer] = isLeader(b) ? [a, b] : [b, a]
  const name = isLeader(peer) ? `the leader, ${peer}` : peer
  const { isDown, roundTripMillis } = linkBetween(survey, a, b)
  if (isDown) return { ...diagnosis(nodeId, "link", `no link to ${name}`), peer }
  return roundTripMillis === null || roundTripMillis < slowLimits(survey).roundTripMillis
    ? null
    : { ...diagnosis(nodeId, "link", `round trips to ${peer} take ${duration(roundTripMillis)}`), peer }
}

/** Whether this node or one of its linked peers has a link to the member. A stopped node has no faulty links. */
export const isRunning = ({ reports, self }: Survey, id: NodeId): boolean => {
  const reachedFrom = (from: NodeId) => reports.get(from)?.links.flatMap(({ isUp, peer }) => isUp ? [peer] : []) ?? []
  return id === self || [self, ...reachedFrom(self)].some((from) => reachedFrom(from).includes(id))
}

/** Reports a certificate that expires in `leftMillis`, or has expired. */
export const expiringCertificate = (id: NodeId, what: string, leftMillis: number): Diagnosis =>
  diagnosis(id, "certificate", `the ${what} ${leftMillis > 0 ? `expires in ${duration(leftMillis)}` : "has expired"}`)

/** A shorter delay is ordinary for a node at its full throughput. */
const overloadDelayMillis = 250

/** Longer than the interval of the checks, and than a client's pause after a rejection. */
const recentRejectionMillis = 2_000

/** Reports a node whose admission queue delays or rejects requests. */
export const overload = (
  id: NodeId,
  { delayMillis, queued, sinceRejectionMillis }: Pick<
    AdmissionReadings,
    "delayMillis" | "queued" | "sinceRejectionMillis"
  >
): ReadonlyArray<Diagnosis> => {
  const symptoms: Array<string> = []
  if (delayMillis >= overloadDelayMillis) {
    symptoms.push(`queueing ${queued} ${queued === 1 ? "request" : "requests"} for up to ${duration(delayMillis)}`)
  }
  if (sinceRejectionMillis < recentRejectionMillis) symptoms.push("rejecting new work")
  return symptoms.length === 0 ? [] : [diagnosis(id, "overload", `overloaded, ${symptoms.join(" and ")}`)]
}

export const duration = (millis: number): string => {
  if (millis < 1_000) return `${Math.floor(millis)} ms`
  if (millis < 10_000) return `${(millis / 1_000).toFixed(1)} s`
  const [size, unit] = largeUnits.find(([size]) => millis >= 2 * size) ?? [1_000, "s"]
  return `${Math.floor(millis / size)} ${unit}`
}

const largeUnits = [[86_400_000, "days"], [3_600_000, "hours"], [60_000, "minutes"]] as const
