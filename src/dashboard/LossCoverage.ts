/**
 * Determines which period a list of losses covers, and why it may be incomplete. The command line uses this module too.
 * It is in this folder because the browser loads no others.
 */
import type { Loss, Losses, LossGroup } from "../api/ClientEndpoints.ts"

export type ListedLoss = Loss & Pick<LossGroup, "reported">

/** Merges the reports and the unreported expiries, newest first. */
export const latestLosses = ({ expiries = [], losses }: Losses, limit: number): ReadonlyArray<ListedLoss> =>
  [...losses.map((loss) => ({ ...loss, reported: true })), ...expiries.map((loss) => ({ ...loss, reported: false }))]
    .toSorted((a, b) => a.agoMs - b.agoMs)
    .slice(0, limit)

/** How far back both reports and expiries are known to be complete. */
export const coveredMillisOf = ({ coverage }: Losses): number =>
  Math.min(coverage?.reportsMs ?? 0, coverage?.expiriesMs ?? Infinity)

/** Why even the latest losses may be missing. */
export const nodeGapsOf = ({ coverage, missingNodes }: Losses): ReadonlyArray<string> => [
  ...missingNodes.map(({ nodeId }) => `${nodeId} did not respond`),
  ...coverage?.expiriesMs === 0 ? ["no node is known to have the latest expiries"] : []
]

/** The sources that are complete for only a part of the period, with the length of that part. */
export const partialSourcesOf = ({ coverage }: Losses, periodMs: number) =>
  ([["reports", coverage?.reportsMs], ["expiries", coverage?.expiriesMs]] as const)
    .flatMap(([source, millis]) => millis && millis < periodMs ? [{ source, millis }] : [])
