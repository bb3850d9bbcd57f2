/**
 * The losses that the client has yet to report to a node. A report is not a call: it has no timer or retry, and causes
 * no dial. A loss stays queued until its report has a response, and nodes ignore duplicates.
 */
import type { LossReport } from "../../api/LossReport.ts"
import type { Diagnosis } from "../LossDiagnosis.ts"

const queuedMax = 1_000
const batchMax = 16
const detailLengthMax = 500

type Grant = Pick<LossReport, "name" | "token">

const keyOf = ({ name, token }: Grant): string => `${token} ${name}`

export class LossReports {
  /** Called after a loss has been queued. */
  onAdded = (): void => {}
  readonly #queued = new Map<string, Omit<LossReport, "agoMs"> & { readonly at: number }>()

  get isEmpty(): boolean {
    return this.#queued.size === 0
  }

  add(grant: Grant, { cause, detail }: Pick<Diagnosis, "cause" | "detail">, at: number): void {
    if (this.#queued.size >= queuedMax) return
    const { name, token } = grant
    this.#queued.set(keyOf(grant), { name, token, cause, detail: detail.slice(0, detailLengthMax).toWellFormed(), at })
    this.onAdded()
  }

  /** Returns the oldest losses that are not in flight. Together with those in flight, they are at most one batch. */
  next(inFlight: ReadonlyArray<Grant>, now: number): ReadonlyArray<LossReport> {
    if (inFlight.length >= batchMax) return []
    const sent = new Set(inFlight.map(keyOf))
    const losses = [...this.#queued.values()].filter((loss) => !sent.has(keyOf(loss))).slice(0, batchMax - sent.size)
    return losses.map(({ at, cause, detail, name, token }) => ({
      name,
      token,
      cause,
      detail,
      agoMs: Math.round(now - at)
    }))
  }

  remove(reported: ReadonlyArray<Grant>): void {
    for (const grant of reported) this.#queued.delete(keyOf(grant))
  }
}
