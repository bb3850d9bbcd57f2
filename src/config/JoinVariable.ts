/**
 * Reads `HOLDFAST_JOIN`, the environment variable for `--join`. An unknown value causes only a warning, because start
 * scripts may use a variable of this name for their own purposes.
 */
import { shown } from "./SettingsError.ts"

export const name = "HOLDFAST_JOIN"

export const read = (
  variables: Readonly<Record<string, string | undefined>>
): { readonly joins: boolean; readonly warnings: ReadonlyArray<string> } => {
  const value = variables[name]?.trim() ?? ""
  const joins = /^(true|1)$/i.test(value)
  const isValid = joins || /^(false|0|)$/i.test(value)
  return { joins, warnings: isValid ? [] : [`${name} is ignored: it is ${shown(value)}, but must be true or false`] }
}
