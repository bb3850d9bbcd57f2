/**
 * The reasons why a grant or a wait ends, as reported by events, the history, metrics and the dashboard.
 * - `withdrawn`: the client disconnected, or retried without a wait.
 * - `timeout`: the requested wait elapsed.
 * - `already-done`: another holder completed the waiter's run key.
 * - `freed`: the lock was force-released. Clients that do not support `freed` receive `max-hold` instead.
 */

/** The reasons why a grant can end before its holder releases it. */
export const losses = ["session-expired", "max-hold", "freed"] as const

/** The end reasons which mean that the client gave up its lock voluntarily. */
export const returns = ["released", "session-ended", "withdrawn"] as const

/** The reasons why a wait can end without a grant. */
export const departures = ["timeout", "withdrawn", "session-ended", "session-expired", "already-done"] as const

export type Loss = (typeof losses)[number]
export type EndReason = Loss | (typeof returns)[number] | (typeof departures)[number]

/** The end reasons of the history. Snapshots store an index into this list, so add new reasons only at the end. */
export const endReasons = [
  "released",
  "session-ended",
  "session-expired",
  "max-hold",
  "withdrawn",
  "timeout",
  "freed"
] as const satisfies ReadonlyArray<EndReason>

export type StoredEndReason = (typeof endReasons)[number]
