/**
 * A client's report of a lock that it has lost. The HTTP API, the streaming API and client RPC share this Schema.
 */
import { Schema } from "effect"

export const lossCauses = [
  "paused",
  "unreachable",
  "no-leader",
  "slow",
  "credentials",
  "no-progress",
  "max-hold",
  "force-released",
  "unknown"
] as const
export type LossCause = typeof lossCauses[number]

export const LossReport = Schema.Struct({
  name: Schema.String,
  token: Schema.Natural,
  /** A later client may send a cause that is not in `lossCauses`. */
  cause: Schema.String,
  detail: Schema.String,
  agoMs: Schema.Natural
}).annotate({ identifier: "LossReport" })
export type LossReport = typeof LossReport.Type

export const lossesListedDefault = 32
export const lossesPerRequestMax = 100
export const detailLengthMax = 1_000

export const lossReports = (nameLengthMax: number) =>
  Schema.Array(LossReport).check(
    Schema.makeFilter((losses) =>
      losses.every(({ detail, name }) => name.length <= nameLengthMax && detail.length <= detailLengthMax)
    ),
    Schema.isMaxLength(lossesPerRequestMax)
  )
