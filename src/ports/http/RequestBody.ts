/**
 * Preprocesses a request body: removes unset fields, and diagnoses JSON syntax errors.
 */
import { type UnsetValues, withoutUnset } from "./UnsetFields.ts"

/** Removes unset fields from a JSON request body. Invalid JSON is returned unchanged. */
export const removeUnsetFromJson = (text: string, unsetValues: UnsetValues): string => {
  if (!/null|""|\b0\b/.test(text)) return text
  const value = parse(text)
  if (typeof value !== "object" || value === null || Array.isArray(value)) return text
  const set = withoutUnset(value as Readonly<Record<string, unknown>>, unsetValues)
  return set === value ? text : JSON.stringify(set)
}

const parse = (text: string): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Returns a hint to append to "is not JSON" if the body has a common mistake, or else "". Never echoes the input. */
export const describeSyntaxError = (text: string): string => {
  const message = parseErrorOf(text)
  const position = / at position (\d+)/.exec(message)?.[1]
  // For a character that cannot start a value, V8 reports the character but not its position.
  if (position === undefined) return inBrackets(causeOf(undefined, /^Unexpected token '(.)'/.exec(message)?.[1] ?? ""))
  const before = text.slice(0, Number(position))
  const cause = causeOf(before.trimEnd().at(-1), text.charAt(before.length))
  const lines = before.split("\n")
  return inBrackets(cause === "" ? "" : `${cause} in line ${lines.length}, column ${lines.at(-1)!.length + 1}`)
}

const inBrackets = (cause: string): string => cause === "" ? "" : ` (${cause})`

const parseErrorOf = (text: string): string => {
  try {
    JSON.parse(text)
    return ""
  } catch (error) {
    return error instanceof Error ? error.message : ""
  }
}

const causeOf = (before: string | undefined, here: string): string => {
  if (before === "," && (here === "}" || here === "]")) return `a comma before \`${here}\``
  if (/['‘’“”]/.test(here)) return "quotes other than `\"`"
  if (here === "/" || here === "#") return "a comment"
  if (/[A-Za-z_]/.test(here) && (before === "{" || before === ",")) return "a name without quotes"
  if (here === "N" || here === "I") return "`NaN` or `Infinity`, which JSON does not have"
  return here === "\n" || here === "\r" ? "a line break within quotes" : ""
}
