/**
 * Formats and parses timestamps in the user's time zone.
 */
import { DateTime, Effect } from "effect"
import { UsageError } from "../CommandErrors.ts"

/** Formats a timestamp in local time, such as `2026-01-31 14:03:20`. */
export const localTime = (millis: number): string => {
  const { day, hour, minute, month, second, year } = DateTime.toParts(local(millis))
  return `${year}-${twoDigits(month)}-${twoDigits(day)} ${twoDigits(hour)}:${twoDigits(minute)}:${twoDigits(second)}`
}

/** Formats an ISO 8601 timestamp in local time. */
export const localTimeOf = (iso: string): string => localTime(Date.parse(iso))

/** An inclusive range of milliseconds, with the text that it was parsed from. */
export interface Period {
  readonly from: number
  readonly to: number
  readonly text: string
}

/** Parses a time into the day, minute or second that it denotes. The time is local unless it includes a time zone. */
export const period = (text: string, now: DateTime.Utc): Effect.Effect<Period, UsageError> => {
  const { day, month, year } = DateTime.toParts(local(now.epochMilliseconds))
  const today = `${year}-${twoDigits(month)}-${twoDigits(day)}T`
  const given = timeOfDay.test(text) ? `${today}${text.replace(/^(?=\d:)/, "0")}` : text.replace(" ", "T")
  const isDay = /^\d{4}-\d{2}-\d{2}$/.test(given)
  const from = Date.parse(isDay ? `${given}T00:00` : given)
  const end = isDay ? Date.parse(`${given}T23:59`) + minute - 1 : from + lengthOf(given) - 1
  return Number.isNaN(from)
    ? Effect.fail(new UsageError({ message: `--at must be ${expected}; got ${JSON.stringify(text)}` }))
    : Effect.succeed({ from, to: end, text })
}

const minute = 60_000

/** Returns the length in milliseconds of a timestamp's smallest unit, ignoring any time zone suffix. */
const lengthOf = (given: string): number => {
  const [, second, fraction] = /T\d{2}:\d{2}(:\d{2})?(\.\d+)?/.exec(given) ?? []
  if (fraction !== undefined) return 1
  return second === undefined ? minute : 1_000
}

const expected = "a time such as 14:03 or 14:03:20, or a date and time such as 2026-01-31T14:03"

const timeOfDay = /^\d{1,2}:\d{2}(:\d{2})?$/

const twoDigits = (value: number): string => String(value).padStart(2, "0")

const local = (millis: number) => DateTime.makeZonedUnsafe(millis, { timeZone: DateTime.zoneMakeLocal() })
