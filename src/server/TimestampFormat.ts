/**
 * Formats timestamps for the API. They come from a leader's wall clock and are for display only.
 */
import { DateTime } from "effect"

/** Formats a Unix time in milliseconds as ISO 8601 in UTC. Returns null for 0, which means that the time is unknown. */
export const wallTime = (millis: number): string | null => {
  if (millis === 0) return null
  if (millis !== latest.millis) latest = { millis, text: DateTime.formatIso(DateTime.makeUnsafe(millis)) }
  return latest.text
}

/** Caches the last formatted timestamp, because under load many consecutive events have the same timestamp. */
let latest = { millis: 0, text: "" }
