/**
 * Derives the health of the cluster from what each node reports about itself and its peer connections: a headline, the
 * faults, when they began and what they mean for clients. A node that responds is not necessarily part of the quorum.
 */
import type { Diagnosis, NodeInOverview, NodeView } from "../api/ClusterOverview.ts"
import { readTimeoutMs } from "./Api.ts"
import { count, dateTime, enumerate, shortDuration } from "./Format.ts"

export interface View extends NodeView {
  /** When the node started, by the browser's clock. */
  readonly startedAt: number
}

export interface Member extends NodeInOverview {
  readonly view: View | null
}

export type Members = ReadonlyArray<Member>

/** The time at which a condition began. If `isExact` is false, no node observed the start, and it may be earlier. */
interface Onset {
  readonly at: number
  readonly isExact: boolean
}

export interface Fault {
  readonly kind:
    | "down"
    | "starting"
    | "partitioned"
    | "writes-stalled"
    | "wrong-leader"
    | "link-down"
    | Diagnosis["cause"]
  readonly nodeId: string
  readonly summary: string
  readonly onset?: Onset | undefined
}

export interface Health {
  readonly tone: "good" | "warn" | "bad"
  readonly title: string
  readonly detail: string
  readonly faults: ReadonlyArray<Fault>
}

/**
 * Adds each node's start time to the overview. Nodes report only their uptime, so a start time computed from every
 * response would jitter with latency. The previous estimate is therefore kept, except after a much faster response, a
 * restart or a clock change.
 */
export const withStartTimes = (nodes: ReadonlyArray<NodeInOverview>, receivedAt: number, previous: Members): Members =>
  nodes.map(({ view, ...node }) => {
    if (view === null) return { ...node, view }
    const estimate = receivedAt - view.uptimeMs
    const known = previous.find(({ nodeId }) => nodeId === node.nodeId)?.view?.startedAt ?? estimate
    const isConsistent = estimate > known - 1000 && estimate < known + readTimeoutMs
    return { ...node, view: { ...view, startedAt: isConsistent ? known : estimate } }
  })

const onsetAt = ({ startedAt, uptimeMs }: View, agoMs: number | undefined): Onset | undefined =>
  // A duration that equals the uptime, apart from rounding, means "since this node started".
  agoMs === undefined ? undefined : { at: startedAt + uptimeMs - agoMs, isExact: uptimeMs - agoMs > 10 }

const since = ({ at, isExact }: Onset) => {
  const elapsed = shortDuration(Date.now() - at)
  return isExact ? `since ${dateTime(at)} (${elapsed})` : `for at least ${elapsed}`
}

const withOnset = (text: string, onset: Onset | undefined) => onset === undefined ? text : `${text} ${since(onset)}`

export const viewsOf = (nodes: Members): ReadonlyArray<View> => nodes.flatMap(({ view }) => view ?? [])

/** The leader with the highest term. A partitioned leader may not know yet that it has been deposed. */
export const leaderOf = (nodes: Members): View | undefined =>
  viewsOf(nodes).filter(({ state }) => state === "LEADER").toSorted((a, b) => b.term - a.term)[0]

export const quorumOf = (voterCount: number): number => Math.floor(voterCount / 2) + 1

export const pairsOf = <A>(all: ReadonlyArray<A>): ReadonlyArray<readonly [A, A]> =>
  all.flatMap((a, index) => all.slice(index + 1).map((b) => [a, b] as const))

const reaches = ({ peers }: View, { nodeId }: View) =>
  peers.some((peer) => peer.nodeId === nodeId && peer.linked && !peer.cut)

const isCut = ({ peers }: View, { nodeId }: View) => peers.some((peer) => peer.nodeId === nodeId && peer.cut)

const isLinkDown = (a: View, b: View) => a !== b && !(reaches(a, b) && reaches(b, a))

/** How long after its start a node may lack a link or a leader without being faulty. Peers redial with a backoff. */
const startingMsMax = 10_000

/** Whether the node has just started, and has yet to find its peers or the leader. */
const isStarting = (nodes: Members, view: View) =>
  view.uptimeMs < startingMsMax && (view.leaderId === null || viewsOf(nodes).some((other) =>
    // A missing link is attributed to the end that started later.
    isLinkDown(view, other) && view.uptimeMs <= other.uptimeMs
  )) && !viewsOf(nodes).some((other) => isCut(view, other) || isCut(other, view))

const settledViewsOf = (nodes: Members) => viewsOf(nodes).filter((view) => !isStarting(nodes, view))

export const isPartitioned = (nodes: Members, view: View): boolean =>
  nodes.length > 1 && !isStarting(nodes, view) &&
  settledViewsOf(nodes).filter((other) => isLinkDown(view, other)).length === nodes.length - 1

/** When the last peer lost its connection to the node. Undefined while any peer is still connected. */
const disconnectedAt = (nodes: Members, nodeId: string): Onset | undefined => {
  const links = viewsOf(nodes).flatMap((view) =>
    view.peers.filter((peer) => peer.nodeId === nodeId).map((peer) => ({ peer, view }))
  )
  if (links.some(({ peer }) => peer.linked)) return undefined
  return links.flatMap(({ peer, view }) => onsetAt(view, peer.linkMs) ?? []).toSorted((a, b) => b.at - a.at)[0]
}

/**
 * Returns how many entries the node is behind the leader. A new leader reports its whole log as lag until the node's
 * first acknowledgment, so the result is also capped using the node's own commit index.
 */
export const lagOf = (nodes: Members, view: View): number | undefined => {
  const leader = leaderOf(nodes)
  const unacknowledged = leader?.peers.find(({ nodeId }) => nodeId === view.nodeId)?.lagEntries ?? null
  if (leader === undefined || unacknowledged === null) return undefined
  return Math.min(unacknowledged, Math.max(0, leader.lastLogIndex - view.commitIndex))
}

const absences: Readonly<Record<string, string>> = {
  "is away": "down",
  "is silent": "unreachable",
  "has not connected yet": "not connected yet"
}

/** Describes why the overview has no data for a member, such as "down" or "unreachable". */
export const describeAbsence = ({ silence }: Member): string => absences[silence ?? ""] ?? String(silence)

const describeWrongLeader = ({ leaderId, nodeId }: View) => {
  if (leaderId === null) return `${nodeId} has no leader`
  return leaderId === nodeId ? `${nodeId} is a stale leader` : `${nodeId} still follows ${leaderId}`
}

/**
 * Lists each diagnosis once, preferably as the affected node reports it. Missing links and full disks are omitted,
 * because they are faults of their own.
 */
const diagnosesOf = (nodes: Members): ReadonlyArray<Diagnosis> => {
  const viewOf = (id: string | undefined) => viewsOf(nodes).find(({ nodeId }) => nodeId === id)
  const found = new Map<string, Diagnosis>()
  for (const { diagnoses = [], nodeId: reporter } of viewsOf(nodes)) {
    for (const diagnosis of diagnoses) {
      const { cause, nodeId, peer } = diagnosis
      const [view, other, key] = [viewOf(nodeId), viewOf(peer), `${nodeId} ${cause} ${peer}`]
      if (view && (other ? isLinkDown(view, other) : cause === "disk" && view.stalled !== null)) continue
      if (nodeId === reporter || !found.has(key)) found.set(key, diagnosis)
    }
  }
  // Any other problem may be the cause of an overload.
  return [...found.values()].toSorted((a, b) => Number(a.cause === "overload") - Number(b.cause === "overload"))
}

/** Lists the cluster's faults. Faults that merely result from a partition or a full disk are omitted. */
const faultsOf = (nodes: Members, leader: View | undefined): ReadonlyArray<Fault> => {
  const fault = (kind: Fault["kind"], nodeId: string, summary: string, onset?: Onset): Fault => (
    { kind, nodeId, summary, onset }
  )
  const views = viewsOf(nodes)
  const partitioned = views.filter((view) => isPartitioned(nodes, view))
  const connected = settledViewsOf(nodes).filter((view) => !partitioned.includes(view))
  return [
    ...nodes.filter(({ view }) => view === null).map((node) =>
      fault("down", node.nodeId, `${node.nodeId} is ${describeAbsence(node)}`, disconnectedAt(nodes, node.nodeId))
    ),
    ...views.filter((view) => isStarting(nodes, view)).map(({ nodeId }) =>
      fault("starting", nodeId, `${nodeId} is starting`)
    ),
    ...partitioned.map(({ nodeId }) =>
      fault("partitioned", nodeId, `${nodeId} is partitioned`, disconnectedAt(nodes, nodeId))
    ),
    ...views.filter(({ stalled }) => stalled !== null).map(({ nodeId }) =>
      fault("writes-stalled", nodeId, `${nodeId} cannot write its log`)
    ),
    ...connected.filter(({ leaderId, stalled }) =>
      leader !== undefined && leaderId !== leader.nodeId && stalled === null
    ).map((view) =>
      // `leaderMs` dates the fault only if the node has no leader. Otherwise it dates an earlier election.
      fault(
        "wrong-leader",
        view.nodeId,
        describeWrongLeader(view),
        view.leaderId === null ? onsetAt(view, view.leaderMs) : undefined
      )
    ),
    ...pairsOf(connected).filter(([a, b]) => isLinkDown(a, b)).map(([a, b]) =>
      fault("link-down", a.nodeId, `${a.nodeId} and ${b.nodeId} cannot reach each other`)
    ),
    ...diagnosesOf(nodes).map(({ cause, message, nodeId }) => fault(cause, nodeId, message))
  ]
}

/** Whether the fault keeps the node from acknowledging entries. */
const affectsQuorum = ({ kind }: Fault) => kind === "down" || kind === "partitioned" || kind === "writes-stalled"

/** The voters that can acknowledge entries. */
const availableVoters = (nodes: Members, faults: ReadonlyArray<Fault>): ReadonlyArray<View> =>
  viewsOf(nodes.filter(({ voter }) => voter)).filter((view) =>
    !faults.some((fault) =>
      fault.nodeId === view.nodeId && (affectsQuorum(fault) || fault.kind === "starting" && view.leaderId === null)
    )
  )

/** A leader that has lost its quorum keeps its role until its next quorum check, but cannot grant anything. */
const describeLeader = (nodes: Members, faults: ReadonlyArray<Fault>, leader: View) => {
  const reached = availableVoters(nodes, faults).filter((view) => !isLinkDown(leader, view))
  return reached.includes(leader) && reached.length >= quorumOf(nodes.filter(({ voter }) => voter).length)
    ? `${leader.nodeId} is the leader and is granting locks.`
    : `${leader.nodeId} reports that it is the leader, but may be unable to grant locks.`
}

const describeQuorum = (nodes: Members, faults: ReadonlyArray<Fault>) => {
  const voters = nodes.filter(({ voter }) => voter)
  const available = availableVoters(nodes, faults).length
  const quorum = quorumOf(voters.length)
  if (available === voters.length) return ""
  const text = `${available} of ${voters.length} voters available`
  if (available < quorum) return `${text}; a quorum needs ${quorum}.`
  return available === quorum ? `${text}; one more failure loses the quorum.` : `${text}.`
}

const onsetSentence = (onset: Onset | undefined) =>
  onset === undefined ? "" : `${since(onset).replace(/^./, (first) => first.toUpperCase())}.`

/** The maximum number of faults that the headline names. With more, it names the first and counts the rest. */
const headlineFaultsMax = 2

export const healthOf = (nodes: Members): Health => {
  const leader = leaderOf(nodes)
  const faults = faultsOf(nodes, leader)
  const sentences = faults.map(({ summary }) => `${summary}.`)
  const detailOf = (...parts: ReadonlyArray<string>) =>
    [...parts, describeQuorum(nodes, faults)].filter(Boolean).join(" ")
  if (leader === undefined) {
    // A partitioned node may have lost its leader long before the cluster did, so the last witness counts.
    const onsets = viewsOf(nodes).flatMap((view) => view.leaderId === null ? onsetAt(view, view.leaderMs) ?? [] : [])
      .toSorted((a, b) => b.at - a.at)
    const detail = detailOf(onsetSentence(onsets.find(({ isExact }) => isExact) ?? onsets.at(-1)), ...sentences)
    return { tone: "bad", title: "No leader: locks cannot be acquired or released", detail, faults }
  }
  const [first] = faults
  if (first === undefined) {
    const title = nodes.length === 1 ? "The only node is healthy" : `All ${nodes.length} nodes are healthy`
    const detail = withOnset(`Led by ${leader.nodeId}`, onsetAt(leader, leader.leaderMs))
    return { tone: "good", title, detail, faults }
  }
  const isTruncated = faults.length > headlineFaultsMax
  return {
    tone: faults.some(affectsQuorum) ? "bad" : "warn",
    title: isTruncated
      ? `${first.summary}, and ${faults.length - 1} more faults`
      : faults.map(({ summary }) => summary).join(", "),
    detail: detailOf(
      onsetSentence(first.onset),
      describeLeader(nodes, faults, leader),
      ...isTruncated ? sentences.slice(1) : []
    ),
    faults
  }
}

/**
 * The largest lag, in entries, that is still shown as "up to date". Under load a follower is always slightly behind.
 */
const normalLagMax = 1_000

const causeLabels: Readonly<Record<string, string>> = {
  disk: "slow disk",
  cpu: "short of CPU",
  link: "slow network",
  certificate: "certificate needs renewal",
  corruption: "corrupt data on disk",
  divergence: "state diverged",
  overload: "overloaded"
}

/** The state of a node in a few words. */
export const describeNode = (nodes: Members, node: Member): string => {
  const { nodeId, view } = node
  if (view === null) return withOnset(describeAbsence(node), disconnectedAt(nodes, nodeId))
  if (view.stalled !== null) return "cannot write"
  if (isStarting(nodes, view)) return "starting"
  if (isPartitioned(nodes, view)) return withOnset("partitioned", disconnectedAt(nodes, nodeId))
  const unreachable = settledViewsOf(nodes).filter((other) => isLinkDown(view, other) && !isPartitioned(nodes, other))
  if (unreachable.length > 0) return `cannot reach ${enumerate(unreachable.map((other) => other.nodeId))}`
  const leader = leaderOf(nodes)
  const diagnosis = diagnosesOf(nodes).find((found) => found.nodeId === nodeId)
  if (diagnosis) return `${leader === view ? "leader, " : ""}${causeLabels[diagnosis.cause] ?? diagnosis.cause}`
  if (leader === view) return withOnset("leader", onsetAt(view, view.leaderMs))
  if (view.state === "LEADER") return "stale leader"
  if (view.leaderId === null || leader === undefined) return "no leader"
  const lag = lagOf(nodes, view) ?? 0
  const role = view.state === "LEARNER" ? "learner" : "follower"
  return lag > normalLagMax ? `${role}, ${count(lag)} entries behind` : `${role}, up to date`
}

/**
 * Returns the nodes to suggest if the node that serves the page fails. Nodes that responded to the last poll are
 * preferred. The fallback is nodes that timed out, which the browser may still reach. Nodes that are down are excluded.
 */
export const fallbackNodes = (nodes: Members): Members => {
  const others = nodes.filter(({ http, self, silence }) => !self && http !== null && silence !== "is away")
  const responsive = others.filter(({ view }) => view !== null)
  return responsive.length > 0 ? responsive : others
}
