/**
 * Parses durations in the command-line notation (`15s`) and in Effect's notation (`15 seconds`).
 */
import { Duration, Option } from "effect"

type Unit = "ms" | "s" | "m" | "h" | "d"

/** A duration in command-line notation, such as `"15s"`, `"500ms"` or `"1h30m"`. */
export type ShortDuration = `${number}${Unit}` | `${number}h${number}m`

const unitMillis: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** Parses a duration such as `15s` or `15 seconds` into milliseconds. */
export const parseMillis = (text: string): Option.Option<number> => {
  if (!/^(\d+(\.\d+)?(ms|s|m|h|d))+$/.test(text)) {
    return Option.map(Duration.fromInput(text as Duration.Input), Duration.toMillis)
  }
  const parts = [...text.matchAll(/([\d.]+)([a-z]+)/g)]
  return Option.some(parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (unitMillis[unit] ?? 0), 0))
}
