/**
 * The error that lists all invalid settings at once. Each message gives the setting, its source, its value and the
 * valid values.
 */
import { Schema } from "effect"
import { nearestOf } from "./SpellingSuggestion.ts"

export class SettingsError extends Schema.TaggedError<SettingsError>()("SettingsError", {
  errors: Schema.Array(Schema.String)
}) {
  override get message() {
    return this.errors.length === 1
      ? `${this.errors[0]}`
      : `${this.errors.length} settings are wrong:\n${this.errors.map((line) => `  ${line}`).join("\n")}`
  }

  static readonly about = (error: string): SettingsError => new SettingsError({ errors: [error] })
}

/** Formats a value for an error message, truncated if it is long. */
export const shown = (value: unknown): string => {
  const json = JSON.stringify(value)
  return json.length <= shownLengthMax ? json : `${json.slice(0, shownLengthMax)}…`
}

const shownLengthMax = 120

export const unknownSetting = (name: string, place: string, known: ReadonlyArray<string>): string => {
  const nearest = nearestOf(name, known)
  return `${shown(name)} in ${place} is not a known setting${nearest === undefined ? "" : `; did you mean ${nearest}?`}`
}
