/**
 * Builds the list of losses from two sources: the reports of clients, and the expiries that the nodes have applied.
 *
 * A crashed holder reports nothing, and after an outage the cluster may see no expiry, so neither source is complete. A
 * grant that is in both is listed once, as a report.
 */
import { anonymous } from "../../access/AccessState.ts"
import type { Loss, LossCoverage, Losses, LossFilter, LossGroup, NodeLosses } from "../../api/ClientEndpoints.ts"
import { lossesListedDefault } from "../../api/LossReport.ts"
import type { Loss as LossReason } from "../../lock/EndReason.ts"
import type { LockEvent } from "../../lock/LockEvent.ts"
import { expiriesKeptMax } from "../../node/ExpiryLog.ts"
import { keyOf, lossesKeptMax } from "./LossLog.ts"

/** A node may have forgotten the client's report, so no text claims that the client sent none. */
const explanations: Readonly<Record<LossReason, Pick<Loss, "cause" | "detail">>> = {
  "session-expired": { cause: "session-expired", detail: "its session expired, and no report is available" },
  "max-hold": { cause: "max-hold", detail: "it reached its maximum hold, and no report is available" },
  freed: { cause: "force-released", detail: "it was force-released, and no report is available" }
}

/** The age comes from the wall clock, because a restarted node applies old entries again. */
export const expiryOf = ({ account, label, lock, reason, token, wallMillis }: LockEvent, wallNow: number): Loss => ({
  name: lock,
  token: token!,
  ...explanations[reason as LossReason],
  agoMs: Math.max(0, Math.round(wallNow - wallMillis)),
  label,
  ...account && { account }
})

const hasName = ({ name, prefix = "" }: LossFilter) => (loss: Loss): boolean =>
  (name === undefined || loss.name === name) && loss.name.startsWith(prefix)

const isRecent = ({ periodMs = Infinity }: LossFilter) => ({ agoMs }: Loss): boolean => agoMs <= periodMs

/** Whether a list of limited length may have dropped losses of the period. */
const isTruncated = (losses: ReadonlyArray<Loss>, lengthMax: number, filter: LossFilter): boolean =>
  losses.length >= lengthMax && losses.every(isRecent(filter))

const newestFirst = (losses: Iterable<Loss>): ReadonlyArray<Loss> => [...losses].toSorted((a, b) => a.agoMs - b.agoMs)

const keyWithoutAccount = (loss: Loss): string => keyOf({ ...loss, account: "" })

/** Any caller may use a session that is anonymous or has no account, so any account's report matches its expiry. */
const expiryKeyOf = (expiry: Loss): string => expiry.account === anonymous ? keyWithoutAccount(expiry) : keyOf(expiry)

const expiryKeysMatching = (report: Loss): ReadonlyArray<string> => [keyOf(report), keyWithoutAccount(report)]

/** Selects from all reports and expiries of one node. */
export const selectLosses = (
  reports: ReadonlyArray<Loss>,
  allExpiries: ReadonlyArray<Loss>,
  filter: LossFilter
): NodeLosses => {
  const expiries = allExpiries.filter(hasName(filter)).filter(isRecent(filter))
  // A report may precede the period. Without it, its expiry would appear to be unreported.
  const expired = new Set(expiries.map(expiryKeyOf))
  const hasExpired = (report: Loss) => expiryKeysMatching(report).some((key) => expired.has(key))
  const losses = reports.filter(hasName(filter)).filter((loss) => isRecent(filter)(loss) || hasExpired(loss))
  const limit = filter.periodMs === undefined ? lossesListedDefault : Infinity
  return {
    losses: newestFirst(losses).slice(0, limit),
    expiries: newestFirst(expiries).slice(0, limit),
    truncated: isTruncated(reports, lossesKeptMax, filter) || isTruncated(allExpiries, expiriesKeptMax, filter)
  }
}

/** Merges the selections of all nodes. */
export const mergeLosses = (
  views: ReadonlyArray<NodeLosses>,
  filter: LossFilter,
  limit: number
): Required<Omit<Losses, "missingNodes">> => {
  const byKey = (all: ReadonlyArray<Loss>, key: typeof keyOf) => new Map(all.map((loss) => [key(loss), loss]))
  const reports = byKey(views.flatMap(({ losses }) => losses), keyOf)
  const unreported = byKey(views.flatMap(({ expiries = [] }) => expiries), expiryKeyOf)
  for (const key of [...reports.values()].flatMap(expiryKeysMatching)) unreported.delete(key)
  const losses = newestFirst(reports.values()).filter(isRecent(filter))
  const expiries = newestFirst(unreported.values())
  return {
    causes: [...groupByCause(losses, true), ...groupByCause(expiries, false)],
    losses: losses.slice(0, limit),
    expiries: expiries.slice(0, limit),
    truncated: views.some((view) => view.truncated),
    coverage: mergeCoverage(views)
  }
}

/** A report reaches one node, so the shortest period applies. Every node applies an expiry, so the longest does. */
const mergeCoverage = (views: ReadonlyArray<NodeLosses>): LossCoverage => {
  const reports = views.map(({ coverage }) => coverage?.reportsMs)
  const expiries = views.map(({ coverage }) => coverage === undefined ? 0 : coverage.expiriesMs)
  return {
    ...reports.every((millis) => millis !== undefined) && { reportsMs: Math.min(...reports) },
    expiriesMs: expiries.every((millis) => millis !== null) ? Math.max(...expiries) : null
  }
}

const examplesMax = 3

/** Returns the most frequent cause first. `losses` must start with the newest. */
const groupByCause = (losses: ReadonlyArray<Loss>, reported: boolean): ReadonlyArray<LossGroup> =>
  Array.from(Map.groupBy(losses, ({ cause }) => cause), ([cause, group]): LossGroup => {
    const { agoMs, detail } = group[0]!
    const names = [...new Set(group.map(({ name }) => name))]
    const labels = [...new Set(group.map(({ label }) => label))]
    return {
      cause,
      reported,
      count: group.length,
      agoMs,
      detail,
      names: names.slice(0, examplesMax),
      nameCount: names.length,
      labels: labels.slice(0, examplesMax),
      labelCount: labels.length
    }
  }).toSorted((a, b) => b.count - a.count)
