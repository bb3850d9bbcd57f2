/**
 * Rejects new sessions before renewals exceed the capacity, because each session adds lasting load. There are two
 * signals: renewals keep the event loop busy, or they are late in the queue. The first leaves a margin, without which
 * one slow moment would make all clients switch nodes and renew everything at once.
 */
import { Context } from "effect"
import type { QueuedRequest } from "./Backlog.ts"
import type { Flow } from "./Flow.ts"

/** The total time for which the event loop has been busy. Only a node that owns its process can measure it. */
export const BusyMillis = Context.Reference<() => number>("node/admission/BusyMillis", { defaultValue: () => () => 0 })

export const sampleMillis = 1_000

/** Renewals saturate a node in a sample that reaches all these values. Fewer renewals cannot be what keeps it busy. */
const saturation = { utilization: 1 / 2, shareOfRequests: 3 / 4, renewals: 2_000 }

/** A saturated node still opens sessions for a flow that has fewer renewals in a sample. */
const heavyFlowRenewalsMin = 10

/**
 * The delay of a renewal from which new sessions are rejected: for its own flow, and for all flows. The latter is
 * longer under a mixed load, because the start of a burst delays renewals only briefly.
 */
export const lateRenewalMillis = { flow: 250, node: 1_000, mixed: 2_500 }

export class SessionRejection {
  readonly #busyMillis: () => number
  #sample = newSample(-Infinity, 0)
  #previousSample = { renewals: 0, requests: 0 }
  /** When the rejection of each flow ends. */
  readonly #flows = new Map<Flow, number>()
  #allUntilMillis = -Infinity

  constructor(busyMillis: () => number) {
    this.#busyMillis = busyMillis
  }

  get isActive(): boolean {
    return this.#flows.size > 0
  }

  /** Counts a request other than an open. */
  received(flow: Flow, isRenewal: boolean, nowMillis: number): void {
    if (nowMillis >= this.#sample.startedAtMillis + sampleMillis) this.#endSample(nowMillis)
    const sample = this.#sample
    sample.requests += 1
    if (!isRenewal) return
    sample.renewals += 1
    sample.renewalsByFlow.set(flow, (sample.renewalsByFlow.get(flow) ?? 0) + 1)
  }

  /** The rejection lasts as long as the delay, so waves of renewals make it continuous once they take half the time. */
  renewalAdmitted({ flow, wasAlone }: QueuedRequest, delayMillis: number, nowMillis: number): void {
    if (delayMillis < lateRenewalMillis.flow) return
    const untilMillis = nowMillis + delayMillis
    // The renewals of a flow with a backlog may have waited only for each other. A single one has waited for others.
    const isNodeLate = wasAlone && delayMillis >= lateRenewalMillis[this.#isMostlyRenewals ? "node" : "mixed"]
    if (isNodeLate) this.#allUntilMillis = untilMillis
    else if (!wasAlone || !flow.isQuiet(nowMillis)) this.#reject(flow, untilMillis)
  }

  /** Returns whether a new session of the flow is rejected, and counts it if so. */
  rejects(flow: Flow, nowMillis: number): boolean {
    const untilMillis = Math.max(this.#allUntilMillis, this.#flows.get(flow) ?? -Infinity)
    if (nowMillis >= untilMillis) return false
    this.#flows.set(flow, untilMillis)
    flow.rejectedSessions += 1
    return true
  }

  expire(nowMillis: number): void {
    for (const [flow, untilMillis] of this.#flows) {
      if (untilMillis > nowMillis) continue
      this.#flows.delete(flow)
      flow.rejectedSessions = 0
    }
  }

  get #isMostlyRenewals(): boolean {
    const [previous, current] = [this.#previousSample, this.#sample]
    return previous.renewals + current.renewals >= saturation.shareOfRequests * (previous.requests + current.requests)
  }

  #reject(flow: Flow, untilMillis: number): void {
    this.#flows.set(flow, Math.max(untilMillis, this.#flows.get(flow) ?? 0))
  }

  #endSample(nowMillis: number): void {
    const { busyMillis, renewals, renewalsByFlow, requests, startedAtMillis } = this.#sample
    this.#previousSample = { renewals, requests }
    this.#sample = newSample(nowMillis, this.#busyMillis())
    const isSaturated = renewals >= Math.max(saturation.renewals, saturation.shareOfRequests * requests) &&
      this.#sample.busyMillis - busyMillis >= saturation.utilization * (nowMillis - startedAtMillis)
    if (!isSaturated) return
    for (const [flow, count] of renewalsByFlow) {
      // The rejection overlaps the next sample, which may extend it.
      if (count >= heavyFlowRenewalsMin) this.#reject(flow, nowMillis + 1.5 * sampleMillis)
    }
  }
}

const newSample = (startedAtMillis: number, busyMillis: number) => (
  { startedAtMillis, busyMillis, requests: 0, renewals: 0, renewalsByFlow: new Map<Flow, number>() }
)
