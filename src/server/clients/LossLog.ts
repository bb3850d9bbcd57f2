/**
 * The most recent losses that clients have reported to this node, and the number of losses by cause.
 */
import type { Loss } from "../../api/ClientEndpoints.ts"
import { type LossCause, lossCauses } from "../../api/LossReport.ts"

export const lossesKeptMax = 4_096
const lossesListedMax = 32

/** Includes the account, so that one account's report cannot suppress another's. */
const keyOf = ({ account = "", name, token }: Loss): string => `${token} ${account} ${name}`

/** Returns the newest losses first, without duplicates. */
export const newestLosses = (losses: ReadonlyArray<Loss>): ReadonlyArray<Loss> =>
  [...new Map(losses.map((loss) => [keyOf(loss), loss])).values()]
    .toSorted((left, right) => left.agoMs - right.agoMs)
    .slice(0, lossesListedMax)

export class LossLog {
  /** Every cause starts at 0, because Prometheus does not count the first sample of a series as an increase. */
  readonly counts = new Map<LossCause, number>(lossCauses.map((cause) => [cause, 0]))
  readonly #reports = new Map<string, { readonly loss: Loss; readonly receivedAt: number }>()

  /** Ignores a duplicate of a report that is still in the log. */
  add(reported: Loss, now: number): void {
    const key = keyOf(reported)
    if (this.#reports.has(key)) return
    const cause = lossCauses.find((known) => known === reported.cause) ?? "unknown"
    this.counts.set(cause, this.counts.get(cause)! + 1)
    this.#reports.set(key, { loss: { ...reported, cause, detail: reported.detail.toWellFormed() }, receivedAt: now })
    if (this.#reports.size > lossesKeptMax) this.#reports.delete(this.#reports.keys().next().value!)
  }

  /** Returns the newest losses of one lock, or of all locks. */
  list(name: string | undefined, now: number): ReadonlyArray<Loss> {
    const reports = [...this.#reports.values()].filter(({ loss }) => name === undefined || loss.name === name)
    return newestLosses(reports.map(({ loss, receivedAt }) => ({
      ...loss,
      agoMs: Math.min(loss.agoMs + now - receivedAt, Number.MAX_SAFE_INTEGER)
    })))
  }
}
