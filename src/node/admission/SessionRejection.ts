/**
 * Rejects new sessions before renewals exceed the capacity, because each session adds lasting load (ADR 21). The margin
 * matters: without it, one slow moment would make all clients switch nodes and renew everything at once.
 *
 * A node starts to reject sessions when most of its requests are renewals and it is loaded most of the time, both in
 * the latest sample and on average. A wave of renewals or a stall raises only some samples, and so rejects nothing.
 * While the number of sessions rises, the node predicts the renewals that they will cause, and so rejects earlier.
 *
 * After a rejection, the node limits new sessions, because all rejected clients are retrying. One loaded sample then
 * resumes the rejection. The limit ends only when the clients no longer reach it.
 *
 * The leader counts forwarded requests too. Its followers adopt its limit, which thus survives a change of leader.
 */
import { Context, Number as Num } from "effect"
import type { SessionLimit } from "../../transport/HealthReport.ts"
import type { Flow } from "./Flow.ts"

export const sampleMillis = 1_000

/** Together, the samples cover the renewal period of the default TTL. */
export const samplesKept = 5

/** What "most" means above. */
const threshold = 3 / 4

/** A rejection lasts until the average load is below this. The rest is for a new leader, whose code is still cold. */
const sustainedLoadMax = 2 / 3

/** The rates per sample that depend on the speed of a node. The load simulation scales them. */
export interface SessionRates {
  /** Fewer renewals cannot be what keeps an event loop busy. */
  readonly busyRenewalsMin: number
  /** The first limit on new sessions after a rejection. */
  readonly opensMin: number
}

export const defaultSessionRates: SessionRates = { busyRenewalsMin: 2_048, opensMin: 96 }

export const SessionRates = Context.Reference("node/admission/SessionRates", {
  defaultValue: () => defaultSessionRates
})

/** The latest evidence that a limit is needed. */
interface Need {
  readonly atMillis: number
  /** A flow with fewer renewals per sample is exempt. */
  readonly renewalsMin: number
}

type State =
  | { readonly name: "open" }
  | { readonly name: "rejecting"; readonly need: Need }
  | { readonly name: "limited"; readonly need: Need; readonly opensMax: number }

export type RequestKind = "renewal" | "open" | "other"

interface Dependencies {
  /** The total times for which the event loop has been busy, and for which requests have been queued. */
  readonly busyMillis: () => number
  readonly backlogMillis: (nowMillis: number) => number
  readonly isCatchingUp: () => boolean
  /** The number of clients whose renewals other nodes forward to this one. */
  readonly remoteClients: () => number
  /** The number of sessions in the cluster. */
  readonly sessions: () => number
  readonly sessionRates: SessionRates
}

class Sample {
  readonly renewalsByFlow = new Map<Flow, number>()
  renewals = 0
  opens = 0
  requests = 0
  /** The latest limit that the leader has reported during the sample. */
  leaderLimit: SessionLimit | undefined = undefined
  readonly startedAtMillis: number
  readonly busyMillis: number
  readonly backlogMillis: number
  readonly sessions: number

  constructor({ backlogMillis, busyMillis, sessions }: Dependencies, nowMillis: number) {
    this.startedAtMillis = nowMillis
    this.busyMillis = busyMillis()
    this.backlogMillis = backlogMillis(nowMillis)
    this.sessions = sessions()
  }

  /** On an idle node, the sample ends later, but its requests have arrived by this time. */
  get dueAtMillis(): number {
    return this.startedAtMillis + sampleMillis
  }
}

export class SessionRejection {
  readonly #deps: Dependencies
  /** The fraction of each recent sample in which renewals kept the node loaded. */
  readonly #loads = Array<number>(samplesKept).fill(0)
  #sample: Sample
  #previous: Sample
  #state: State = { name: "open" }

  constructor(deps: Dependencies, nowMillis: number) {
    this.#deps = deps
    this.#previous = this.#sample = new Sample(deps, nowMillis)
  }

  /** The number of this node's clients that renewed a session in the previous sample. */
  get renewingClients(): number {
    return this.#previous.renewalsByFlow.size
  }

  /** A forwarded request has no flow. */
  admitted(flow: Flow | null, kind: RequestKind, nowMillis: number): void {
    const sample = this.#sampleAt(nowMillis)
    sample.requests += 1
    if (kind === "open") sample.opens += 1
    if (kind !== "renewal") return
    sample.renewals += 1
    if (flow !== null) sample.renewalsByFlow.set(flow, (sample.renewalsByFlow.get(flow) ?? 0) + 1)
  }

  rejects(flow: Flow, nowMillis: number): boolean {
    const { opens, renewalsByFlow } = this.#sampleAt(nowMillis)
    const state = this.#state
    if (state.name === "open" || (state.name === "limited" && opens < state.opensMax)) return false
    // A client that has just moved to this node has renewed its sessions in the current sample.
    const renewals = Math.max(renewalsByFlow.get(flow) ?? 0, this.#previous.renewalsByFlow.get(flow) ?? 0)
    return renewals + 1 >= state.need.renewalsMin
  }

  limit(nowMillis: number): SessionLimit | undefined {
    this.#sampleAt(nowMillis)
    const state = this.#state
    if (state.name === "open") return undefined
    return { isRejecting: state.name === "rejecting", renewalsMin: state.need.renewalsMin }
  }

  adopt(leaderLimit: SessionLimit, nowMillis: number): void {
    this.#sampleAt(nowMillis).leaderLimit = leaderLimit
  }

  #sampleAt(nowMillis: number): Sample {
    const ended = this.#sample
    const millis = nowMillis - ended.startedAtMillis
    if (millis < sampleMillis) return ended
    const next = this.#sample = new Sample(this.#deps, nowMillis)
    const hasManyRenewals = ended.renewals >= this.#deps.sessionRates.busyRenewalsMin
    const busyMillis = hasManyRenewals ? next.busyMillis - ended.busyMillis : 0
    // The load of other work does not count. Neither does a stall, in which nothing is admitted, or its backlog.
    const isByRenewals = ended.renewals > ended.requests / 2 && !this.#deps.isCatchingUp()
    const load = isByRenewals ? Math.max(busyMillis, next.backlogMillis - ended.backlogMillis) / millis : 0
    this.#loads.shift()
    this.#loads.push(load)
    const isSaturated = this.#isSaturated(ended, next, load)
    this.#state = isSaturated ? this.#rejecting(ended) : this.#stateAfter(ended, load, nowMillis)
    this.#previous = ended
    return next
  }

  #isSaturated(ended: Sample, next: Sample, load: number): boolean {
    // The average describes the middle of the samples, so renewals are scaled by the growth of the sessions since then.
    const added = Math.max(0, next.sessions - ended.sessions) * samplesKept / 2
    const growth = Math.max(1, next.sessions / Math.max(1, next.sessions - added))
    const [renewals, others] = [growth * ended.renewals, ended.requests - ended.renewals]
    const meanLoad = growth * this.#loads.reduce((sum, one) => sum + one) / samplesKept
    const isLoaded = this.#state.name === "open" ? Math.min(load, meanLoad) >= threshold : meanLoad >= sustainedLoadMax
    return isLoaded && renewals / (renewals + others) >= threshold
  }

  /**
   * A flow is exempt if, with one more renewal, it has less than half the mean. For example, if a gateway has
   * thousands of sessions, a client with a few is exempt. In a fleet with one session each, no client is.
   */
  #rejecting({ dueAtMillis, renewals, renewalsByFlow }: Sample): State {
    const remoteClients = this.#deps.remoteClients()
    // Forwarded renewals count only together with their clients, or they would exempt every client.
    const counted = remoteClients > 0 ? renewals : Num.sumAll(renewalsByFlow.values())
    const mean = counted / Math.max(1, renewalsByFlow.size + remoteClients)
    return { name: "rejecting", need: { atMillis: dueAtMillis, renewalsMin: Math.ceil(mean / 2) } }
  }

  #stateAfter({ dueAtMillis: atMillis, leaderLimit, opens }: Sample, load: number, nowMillis: number): State {
    const state = this.#state
    const isReached = state.name === "limited" && opens >= state.opensMax
    const ownNeed = state.name === "open" ? undefined : isReached ? { ...state.need, atMillis } : state.need
    const need = leaderLimit === undefined ? ownNeed : { atMillis, renewalsMin: leaderLimit.renewalsMin }
    if (need === undefined || nowMillis - need.atMillis >= samplesKept * sampleMillis) return { name: "open" }
    if (load >= threshold || leaderLimit?.isRejecting === true) return { name: "rejecting", need }
    const opensMax = state.name === "limited" ? state.opensMax : this.#deps.sessionRates.opensMin
    return { name: "limited", need, opensMax: isReached ? 2 * opensMax : opensMax }
  }
}
