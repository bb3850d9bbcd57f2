/**
 * The load of one client that the admission queue does not show: the acquires that wait or fail inside the client, and
 * the request rate of a plain HTTP client, whose backlog stays unread in its sockets.
 *
 * A client's report is an unverified claim. It is shown to operators, and never reaches `node/`, so it cannot affect
 * admission, elections, readiness or leader placement.
 */
import type { BacklogReport } from "../../api/rpc/StreamProtocol.ts"

/** A client with a backlog reports about once per second. */
const validityMillis = 5_000

/** A shorter backlog is an ordinary burst. */
const lastingMillis = 3_000

/** Keeps the sum of all claims a safe integer. */
const countMax = 2 ** 32

export class ReportedBacklog {
  /** The total of the connection. */
  failed = 0
  #heldBack = 0
  #reportedAt = -Infinity
  #heldBackSince = Infinity
  #failedAt = -Infinity

  record({ failed = 0, heldBack = 0 }: BacklogReport, now: number): void {
    if (this.heldBack(now) === 0) this.#heldBackSince = now
    if (failed > 0) this.#failedAt = now
    this.failed = Math.min(this.failed + failed, countMax)
    this.#heldBack = Math.min(heldBack, countMax)
    this.#reportedAt = now
  }

  isCurrent(now: number): boolean {
    return now - this.#reportedAt < validityMillis
  }

  heldBack(now: number): number {
    return this.isCurrent(now) ? this.#heldBack : 0
  }

  isFailing(now: number): boolean {
    return now - this.#failedAt < validityMillis
  }

  isLasting(now: number): boolean {
    return this.heldBack(now) > 0 && this.#reportedAt - this.#heldBackSince >= lastingMillis
  }
}

/** Describes the overload that the reports show, or returns null if they show none. */
export const describeOverload = (reports: ReadonlyArray<ReportedBacklog>, now: number): string | null => {
  const affected = reports.filter((report) => report.isFailing(now) || report.isLasting(now))
  if (affected.length === 0) return null
  const heldBack = affected.reduce((sum, report) => sum + report.heldBack(now), 0)
  const symptoms = [
    ...heldBack > 0 ? [`${heldBack} held-back ${heldBack === 1 ? "acquire" : "acquires"}`] : [],
    ...affected.some((report) => report.isFailing(now)) ? ["acquires that failed as overloaded"] : []
  ]
  return `${affected.length === 1 ? "1 client reports" : `${affected.length} clients report`} ${
    symptoms.join(", and ")
  }`
}

/** The number of requests per second, over the latest complete period of at least a second. */
export class RequestRate {
  #count = 0
  #periodStart: number
  #perSecond = 0

  constructor(now: number) {
    this.#periodStart = now
  }

  record(now: number): void {
    const elapsed = now - this.#periodStart
    if (elapsed >= 1_000) {
      this.#perSecond = Math.floor(this.#count * 1_000 / elapsed)
      this.#periodStart = now
      this.#count = 0
    }
    this.#count += 1
  }

  perSecond(now: number): number {
    return now - this.#periodStart < validityMillis ? this.#perSecond : 0
  }
}
