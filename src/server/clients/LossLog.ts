/**
 * The most recent losses that clients have reported to this node, and the number of losses by cause.
 */
import type { Loss } from "../../api/ClientEndpoints.ts"
import { type LossCause, lossCauses } from "../../api/LossReport.ts"

export const lossesKeptMax = 4_096

/** Identifies a loss. It includes the account, so that one account's report cannot suppress another's loss. */
export const keyOf = ({ account = "", name, token }: Loss): string => `${token} ${account} ${name}`

export class LossLog {
  /** Every cause starts at 0, because Prometheus does not count the first sample of a series as an increase. */
  readonly counts = new Map<LossCause, number>(lossCauses.map((cause) => [cause, 0]))
  readonly #reports = new Map<string, { readonly loss: Loss; readonly receivedAt: number }>()
  /** When the latest of the evicted losses occurred. */
  #evictedAt = -Infinity

  /** Ignores a duplicate of a report that is still in the log. */
  add(reported: Loss, now: number): void {
    const key = keyOf(reported)
    if (this.#reports.has(key)) return
    const cause = lossCauses.find((known) => known === reported.cause) ?? "unknown"
    this.counts.set(cause, this.counts.get(cause)! + 1)
    this.#reports.set(key, { loss: { ...reported, cause, detail: reported.detail.toWellFormed() }, receivedAt: now })
    if (this.#reports.size <= lossesKeptMax) return
    const [oldest, { loss, receivedAt }] = this.#reports.entries().next().value!
    this.#reports.delete(oldest)
    this.#evictedAt = Math.max(this.#evictedAt, receivedAt - loss.agoMs)
  }

  /** How far back the log is complete. It is empty when the node starts. */
  coveredMillis(now: number, upMillis: number): number {
    return Math.min(upMillis, now - this.#evictedAt)
  }

  /** Returns all reports, in the order of their arrival. */
  list(now: number): ReadonlyArray<Loss> {
    return Array.from(this.#reports.values(), ({ loss, receivedAt }) => ({
      ...loss,
      agoMs: Math.min(loss.agoMs + now - receivedAt, Number.MAX_SAFE_INTEGER)
    }))
  }
}
