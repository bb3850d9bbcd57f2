/**
 * Exchanges health reports with the other members. The reports also measure round trips, and announce leadership
 * transfers with their reason to the next leader. They are independent of Raft's responses, which wait for the disk.
 */
import type { Term } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, leaderOf, memberOf, membersOf, type RaftState } from "../../raft/RaftState.ts"
import { isWorthReporting } from "../../raft/Resignation.ts"
import type { HealthReport, PastTransfer } from "../../transport/HealthReport.ts"
import type { PeerMessageOf } from "../../transport/PeerMessage.ts"
import type { SessionRejection } from "../admission/SessionRejection.ts"
import type { Environment } from "../Environment.ts"
import type { Outbox } from "../peers/Outbox.ts"
import type { Peers } from "../peers/Peers.ts"
import type { WriteQueue } from "../WriteQueue.ts"
import { OwnVitals, RoundTrips } from "./Measurements.ts"
import { nextAutomaticCount } from "./Placement.ts"
import { severeLimits, type Survey } from "./Survey.ts"

interface Dependencies {
  readonly env: Pick<Environment, "config" | "now">
  readonly outbox: Pick<Outbox, "links">
  readonly peers: Pick<Peers, "get">
  readonly sessionRejection: () => Pick<SessionRejection, "adopt" | "limit" | "renewingClients">
  readonly state: () => RaftState
  readonly writes: Pick<WriteQueue, "fullReason" | "lossReason">
}

/** What this node knows about one process of a peer. */
interface PeerHealth {
  readonly processId: string | undefined
  readonly roundTrips: RoundTrips
  report: HealthReport
  receivedAtMillis: number
  /** The peer's clock minus this node's clock when the report arrived; null once the report has been echoed. */
  clockOffsetMillis: number | null
}

interface Transfer extends Omit<PastTransfer, "agoMillis"> {
  readonly atMillis: number
  /** Only the node that started a transfer announces it. */
  readonly isOwn: boolean
}

export class HealthExchange {
  readonly vitals = new OwnVitals()
  readonly #deps: Dependencies
  readonly #peers = new Map<NodeId, PeerHealth>()
  #transfer: Transfer | null = null

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  receive(from: NodeId, { echo, report, sentAt, transfer }: PeerMessageOf<"Health">): void {
    const { env, peers, sessionRejection, state } = this.#deps
    if (memberOf(state(), from) === undefined) return
    const now = env.now()
    const processId = peers.get(from).hello?.processId
    const roundTrips = this.#known(from)?.roundTrips ?? new RoundTrips()
    if (echo !== null) roundTrips.add(now - echo, now, [this.vitals.estimate, report])
    this.#peers.set(from, { processId, roundTrips, report, receivedAtMillis: now, clockOffsetMillis: sentAt - now })
    if (report.sessionLimit !== undefined) sessionRejection().adopt(report.sessionLimit, now)
    if (transfer === null || transfer.term < (this.#transfer?.term ?? 0)) return
    const { agoMillis, automaticCount, term } = transfer
    this.#transfer = { term, automaticCount, atMillis: now - agoMillis, isOwn: false }
  }

  /**
   * Sends a lagging node's report over a new connection. Peers close their connections during a long pause, so the
   * periodic report, which is due as soon as the pause ends, may never reach them.
   */
  connected(peer: NodeId): void {
    const { lagMillis } = severeLimits(this.#deps.env.config.timings)
    if (this.vitals.estimate.lagMillis >= lagMillis) this.#send(peer, this.#ownReport())
  }

  disconnected(peer: NodeId): void {
    const known = this.#peers.get(peer)
    if (known === undefined) return
    known.roundTrips.disconnected(this.#deps.env.now(), [this.vitals.estimate, known.report])
    known.clockOffsetMillis = null
  }

  /** Reports a peer's pre-vote request to the leader, which cannot distinguish a lost link from a frozen peer. */
  reportCampaign(peer: NodeId): void {
    const { env, outbox, state } = this.#deps
    const leader = leaderOf(state())
    if (leader === null || leader === state().self) return
    if (!isWorthReporting(state(), this.syncMillis(peer) ?? 0, env.config.timings.electionMillisMin)) return
    outbox.links.write([leader], [{ _tag: "CampaignReport", peer }])
  }

  /** The estimated round trip to a peer; null until it is measured. */
  roundTripMillis(peer: NodeId): number | null {
    const known = this.#known(peer)
    return known?.roundTrips.estimate(this.#deps.env.now(), [this.vitals.estimate, known.report]) ?? null
  }

  /** The sync time that a peer has reported; null before its first report. */
  syncMillis(peer: NodeId): number | null {
    return this.#known(peer)?.report.syncMillis ?? null
  }

  /** Whether the event loop of this node is saturated, or that of the leader according to its latest report. */
  get isCpuSaturated(): boolean {
    const leader = leaderOf(this.#deps.state())
    return this.vitals.isSaturated || (leader !== null && this.#known(leader)?.report.isSaturated === true)
  }

  /** The number of clients whose renewals the followers forward to this node. */
  get remoteClients(): number {
    if (!isLeading(this.#deps.state())) return 0
    const since = this.#deps.env.now() - reportMillisMax
    const recent = [...this.#peers.values()].filter(({ receivedAtMillis }) => receivedAtMillis > since)
    return recent.reduce((sum, { report }) => sum + (report.renewingClients ?? 0), 0)
  }

  /** The cluster's latest leadership transfer that this node knows of, whether or not it succeeded. */
  get lastTransfer(): PastTransfer | null {
    if (this.#transfer === null) return null
    const { atMillis, automaticCount, term } = this.#transfer
    return { term, automaticCount, agoMillis: Math.round(this.#deps.env.now() - atMillis) }
  }

  /** Records a transfer that this leader starts. It is announced at once, because the leader may be shutting down. */
  transferStarted(term: Term, isAutomatic: boolean): void {
    const automaticCount = isAutomatic ? nextAutomaticCount(this.lastTransfer) : 0
    this.#transfer = { term, automaticCount, atMillis: this.#deps.env.now(), isOwn: true }
    this.exchange()
  }

  /** Sends this node's report to its peers, and returns all recent reports. A congested link drops the report. */
  exchange(): Survey {
    const { env: { config, now }, state } = this.#deps
    const [members, { self }] = [membersOf(state()), state()]
    const ids = members.map(({ nodeId }) => nodeId)
    const own = this.#ownReport()
    for (const { peer } of own.links) this.#send(peer, own)
    const reports = new Map([[self, own]])
    for (const [id, { receivedAtMillis, report }] of this.#peers) {
      if (!ids.includes(id) || this.#known(id) === undefined) this.#peers.delete(id)
      else if (now() - receivedAtMillis < reportMillisMax) reports.set(id, report)
    }
    const voters = members.flatMap(({ nodeId, voter }) => voter ? nodeId : [])
    return { self, members: ids, voters, reports, electionMillisMin: config.timings.electionMillisMin }
  }

  /** What is known about the peer's current process. Nothing is known about a peer that has just restarted. */
  #known(peer: NodeId): PeerHealth | undefined {
    const known = this.#peers.get(peer)
    return known?.processId === this.#deps.peers.get(peer).hello?.processId ? known : undefined
  }

  #ownReport(): HealthReport {
    const { peers, state } = this.#deps
    const others = membersOf(state()).filter(({ nodeId }) => nodeId !== state().self)
    const links = others.map(({ nodeId: peer }) => ({
      peer,
      isUp: peers.get(peer).isConnected,
      roundTripMillis: this.roundTripMillis(peer)
    }))
    const disk = this.#deps.writes.fullReason === null ? null : { isDiskFull: true as const }
    const log = this.#deps.writes.lossReason === null ? null : { isLogLost: true as const }
    const replica = state().isDiverged ? { isDiverged: true as const } : null
    const sessions = this.#sessionReport()
    return { ...this.vitals.estimate, ...disk, ...log, ...replica, ...sessions, leader: leaderOf(state()), links }
  }

  #sessionReport(): Pick<HealthReport, "renewingClients" | "sessionLimit"> {
    const { env, sessionRejection, state } = this.#deps
    const [sessionLimit, { renewingClients }] = [sessionRejection().limit(env.now()), sessionRejection()]
    return {
      ...renewingClients > 0 && { renewingClients },
      ...sessionLimit !== undefined && isLeading(state()) && { sessionLimit }
    }
  }

  #send(to: NodeId, report: HealthReport): void {
    const { env, outbox, peers } = this.#deps
    if (!peers.get(to).isConnected) return
    const [known, sentAt] = [this.#known(to), Math.round(env.now())]
    const offset = known?.clockOffsetMillis ?? null
    if (known !== undefined) known.clockOffsetMillis = null
    const transfer = this.#transfer?.isOwn === true ? this.lastTransfer : null
    const echo = offset === null ? null : Math.round(sentAt + offset)
    outbox.links.write([to], [{ _tag: "Health", report, sentAt, echo, transfer }])
  }
}

/** How long a report stays valid. The limit is several report intervals, because a sick node reports irregularly. */
const reportMillisMax = 5_000
