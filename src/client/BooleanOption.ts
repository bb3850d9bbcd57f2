/** The client's boolean options. Each has an environment variable and a default. */
import { Config, Effect } from "effect"
import { InvalidRequest } from "../api/Problems.ts"

const options = {
  streaming: { variable: "HOLDFAST_STREAMING", byDefault: true },
  spare: { variable: "HOLDFAST_SPARE", byDefault: true },
  nodesOrdered: { variable: "HOLDFAST_NODES_ORDERED", byDefault: false },
  renewalThread: { variable: "HOLDFAST_RENEWAL_THREAD", byDefault: true }
}

/** Returns the given value, or else that of the variable. An invalid variable causes only a warning. */
export const booleanOption = Effect.fnUntraced(function*(field: keyof typeof options, given: unknown) {
  if (typeof given === "boolean") return given
  if (given !== undefined) return yield* new InvalidRequest({ field, detail: `\`${field}\` must be true or false.` })
  const { byDefault, variable } = options[field]
  const value = (yield* Effect.orElseSucceed(Config.String(variable), () => "")).trim()
  if (/^(false|0)$/i.test(value)) return false
  if (/^(true|1)$/i.test(value)) return true
  if (value !== "") {
    yield* Effect.logWarning(`${variable} is ignored: it must be true or false, not ${JSON.stringify(value)}`)
  }
  return byDefault
})

/** The options that affect which connections a client opens. */
export interface ConnectionOptions {
  readonly spare: boolean
  readonly nodesOrdered: boolean
}

export const connectionOptions = (given: Partial<Record<keyof ConnectionOptions, unknown>> = {}) =>
  Effect.all({
    spare: booleanOption("spare", given.spare),
    nodesOrdered: booleanOption("nodesOrdered", given.nodesOrdered)
  })
