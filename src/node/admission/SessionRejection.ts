/**
 * Rejects new sessions before renewals exceed the capacity, because each session adds lasting load (ADR 21). The margin
 * matters: without it, one slow moment would make all clients switch nodes and renew everything at once.
 *
 * A node rejects sessions while most of its requests are renewals and it is loaded most of the time, both in the latest
 * sample and on average. A wave of renewals or a stall raises only some samples, and so rejects nothing.
 *
 * After a rejection, the node limits new sessions, because all rejected clients are retrying. One loaded sample then
 * resumes the rejection. The limit ends at an average load of 50%, or when the clients no longer reach it.
 */
import { Context } from "effect"
import type { Flow } from "./Flow.ts"

export const sampleMillis = 1_000

/** Together, the samples cover the renewal period of the default TTL. */
export const samplesKept = 5

/** What "most" means above. */
const threshold = 3 / 4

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

/** `neededAtMillis` is the start of the latest sample that was saturated, or in which the clients reached the limit. */
type State =
  | { readonly name: "open" }
  | { readonly name: "rejecting"; readonly neededAtMillis: number }
  | { readonly name: "limited"; readonly neededAtMillis: number; readonly opensMax: number }

export type RequestKind = "renewal" | "open" | "other"

interface Dependencies {
  /** The total times for which the event loop has been busy, and for which requests have been queued. */
  readonly busyMillis: () => number
  readonly backlogMillis: (nowMillis: number) => number
  readonly isCatchingUp: () => boolean
  readonly sessionRates: SessionRates
}

class Sample {
  readonly renewalsByFlow = new Map<Flow, number>()
  renewals = 0
  opens = 0
  requests = 0
  readonly startedAtMillis: number
  readonly busyMillis: number
  readonly backlogMillis: number

  constructor({ backlogMillis, busyMillis }: Dependencies, nowMillis: number) {
    this.startedAtMillis = nowMillis
    this.busyMillis = busyMillis()
    this.backlogMillis = backlogMillis(nowMillis)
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

  admitted(flow: Flow, kind: RequestKind, nowMillis: number): void {
    const sample = this.#sampleAt(nowMillis)
    sample.requests += 1
    if (kind === "open") sample.opens += 1
    if (kind !== "renewal") return
    sample.renewals += 1
    sample.renewalsByFlow.set(flow, (sample.renewalsByFlow.get(flow) ?? 0) + 1)
  }

  /**
   * A flow is exempt if, with one more renewal, it has less than half the mean. For example, if a gateway has
   * thousands of sessions, a client with a few is exempt. In a fleet with one session each, no client is.
   */
  rejects(flow: Flow, nowMillis: number): boolean {
    const { opens } = this.#sampleAt(nowMillis)
    const state = this.#state
    if (state.name === "open" || (state.name === "limited" && opens < state.opensMax)) return false
    const { renewals, renewalsByFlow } = this.#previous
    return (renewalsByFlow.get(flow) ?? 0) + 1 >= renewals / renewalsByFlow.size / 2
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
    this.#state = this.#stateAfter(ended, load, nowMillis)
    this.#previous = ended
    return next
  }

  #stateAfter({ opens, renewals, requests, startedAtMillis }: Sample, load: number, nowMillis: number): State {
    const state = this.#state
    const meanLoad = this.#loads.reduce((sum, one) => sum + one) / samplesKept
    const isSaturated = Math.min(load, meanLoad, renewals / requests) >= threshold
    if (isSaturated) return { name: "rejecting", neededAtMillis: startedAtMillis }
    if (state.name === "open") return state
    const isReached = state.name === "limited" && opens >= state.opensMax
    const neededAtMillis = isReached ? startedAtMillis : state.neededAtMillis
    if (meanLoad <= 1 / 2 || nowMillis - neededAtMillis > samplesKept * sampleMillis) return { name: "open" }
    if (load >= threshold) return { name: "rejecting", neededAtMillis }
    const opensMax = state.name === "limited" ? state.opensMax : this.#deps.sessionRates.opensMin
    return { name: "limited", neededAtMillis, opensMax: isReached ? 2 * opensMax : opensMax }
  }
}
