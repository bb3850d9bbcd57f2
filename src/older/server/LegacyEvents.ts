/**
 * Translates lock events and histories for clients of the first release. Those clients fail when a stream contains an
 * enum value that they do not know.
 */
import type { WatchEvent } from "../../api/Events.ts"
import type { History } from "../../api/ExplainAndHistorySchemas.ts"

/** Reports a force-release as `max-hold`, because clients of the first release do not know the reason `freed`. */
const known = <Reason>(reason: Reason): Reason | "max-hold" => reason === "freed" ? "max-hold" : reason

export const toLegacyEvent = (event: WatchEvent): ReadonlyArray<WatchEvent> => {
  if (event.event === "notice") return []
  return [event.event === "expired" ? { ...event, data: { ...event.data, reason: known(event.data.reason) } } : event]
}

export const toLegacyHistory = ({ history, name }: History): History => ({
  name,
  history: history.map((hold) => ({ ...hold, ended: known(hold.ended) }))
})
