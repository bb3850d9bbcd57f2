/** The client's boolean options. Each is true unless the caller or an environment variable disables it. */
import { Config, Effect } from "effect"
import { InvalidRequest } from "../api/Problems.ts"

const variables = { streaming: "HOLDFAST_STREAMING", spare: "HOLDFAST_SPARE" }

/** Returns the given value, or else that of the variable. An invalid variable causes only a warning. */
export const booleanOption = Effect.fnUntraced(function*(field: keyof typeof variables, given: unknown) {
  if (typeof given === "boolean") return given
  if (given !== undefined) return yield* new InvalidRequest({ field, detail: `\`${field}\` must be true or false.` })
  const variable = variables[field]
  const value = (yield* Effect.orElseSucceed(Config.String(variable), () => "")).trim()
  if (/^(false|0)$/i.test(value)) return false
  if (!/^(true|1|)$/i.test(value)) {
    yield* Effect.logWarning(`${variable} is ignored: it must be true or false, not ${JSON.stringify(value)}`)
  }
  return true
})
