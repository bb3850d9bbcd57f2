/**
 * Flags that take a duration: `15s`, `1h30m`, `15 seconds` or `0`. Any other number requires a unit, because it would
 * be ambiguous.
 */
import { Option } from "effect"
import { Flag } from "effect/cli"
import { parseMillis } from "../../client/Durations.ts"

/** Parses a duration into milliseconds. */
export const parseDuration = (text: string): Option.Option<number> => {
  if (text === "0") return Option.some(0)
  return /^\d/.test(text) ? Option.map(parseMillis(text), Math.round) : Option.none()
}

const expected = () => "a duration such as 15s, 500ms or 1h30m"

export const durationFlag = (name: string) =>
  Flag.String(name).pipe(Flag.filterMap(parseDuration, expected), Flag.withMetavar("time"))
