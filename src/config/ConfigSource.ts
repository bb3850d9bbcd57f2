/**
 * The sources of settings, in order of precedence: flags, the environment, a file, a profile. Each source knows how it
 * spells a setting, so that errors can quote it, and which of its names are unknown.
 */
import { Effect, FileSystem, Schema } from "effect"
import * as ConfigFile from "./ConfigFile.ts"
import { describeFileError } from "./FileErrors.ts"
import * as JoinVariable from "./JoinVariable.ts"
import { flagName, variableName } from "./SettingDefinition.ts"
import { keys } from "./Settings.ts"
import { SettingsError, shown, unknownSetting } from "./SettingsError.ts"

export interface ConfigSource {
  readonly values: Readonly<Record<string, unknown>>
  /** Returns the setting's name in this source, such as `HOLDFAST_HTTP_PORT`. */
  readonly place: (key: string) => string
  /** The names in this source that match no known setting. */
  readonly unknownNames: ReadonlyArray<string>
}

/** Creates a source from command-line flag values, keyed by setting. */
export const flags = (values: Readonly<Record<string, string>>): ConfigSource => ({
  values,
  place: (key) => `--${flagName(key)}`,
  unknownNames: []
})

/** Creates a source from a named set of fixed values, such as a profile. */
export const preset = (name: string, values: Readonly<Record<string, unknown>>): ConfigSource => ({
  values,
  place: () => name,
  unknownNames: []
})

/**
 * `HOLDFAST_` variables that are not node settings. They belong to clients, to single commands or to the launcher.
 */
const otherVariables = new Set([
  JoinVariable.name,
  "HOLDFAST_NODES",
  "HOLDFAST_KEY",
  "HOLDFAST_KEY_FILE",
  "HOLDFAST_CA_FILE",
  "HOLDFAST_STREAMING",
  "HOLDFAST_SPARE",
  "HOLDFAST_NODES_ORDERED",
  "HOLDFAST_RENEWAL_THREAD",
  "HOLDFAST_TOKEN",
  "HOLDFAST_TOKENS",
  "HOLDFAST_BEAT",
  "HOLDFAST_HOLDING",
  "HOLDFAST_JOBS",
  "HOLDFAST_GRANTS",
  "HOLDFAST_STARTED_IGNORING",
  "HOLDFAST_LOCK",
  "HOLDFAST_SESSION",
  "HOLDFAST_DEV_CONTROL",
  "HOLDFAST_DEV_NODES"
])

/**
 * Whether Kubernetes generated this variable for a Service whose name starts with `holdfast`. For example, a Service
 * named `holdfast-http` sets `HOLDFAST_HTTP_PORT` to an address such as `tcp://10.0.0.1:8081`.
 */
const isServiceLink = (name: string, value: string): boolean =>
  /_SERVICE_(HOST|PORT|PORT_\w+)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name) ||
  (name.endsWith("_PORT") && /^(tcp|udp|sctp):\/\/\S+:\d+$/.test(value))

/** Environment variables. An empty variable counts as unset. */
export const environment = (variables: Readonly<Record<string, string | undefined>>): ConfigSource => {
  const known = new Map(keys.map((key) => [variableName(key), key]))
  const given = Object.entries(variables).flatMap(([name, value = ""]) =>
    name.startsWith("HOLDFAST_") && value !== "" && !isServiceLink(name, value) ? [[name, value] as const] : []
  )
  return {
    values: Object.fromEntries(given.flatMap(([name, value]) => {
      const key = known.get(name)
      return key === undefined ? [] : [[key, value]]
    })),
    place: variableName,
    unknownNames: given.map(([name]) => name).filter((name) => !known.has(name) && !otherVariables.has(name))
  }
}

const Settings = Schema.Record(Schema.String, Schema.Unknown)

/** A configuration file: one JSON object keyed by setting. A null value counts as unset. */
export const file = Effect.fnUntraced(function*(path: string) {
  const fs = yield* FileSystem.FileSystem
  const content = yield* fs.readFile(path).pipe(
    Effect.mapError((error) =>
      SettingsError.about(`the config file ${path} cannot be read: ${describeFileError(error)}`)
    )
  )
  const json = yield* Effect.fromResult(ConfigFile.parse(content)).pipe(
    Effect.mapError((fault) => SettingsError.about(`the config file ${path} ${fault}`))
  )
  const settings = yield* Schema.decodeUnknownEffect(Settings)(json).pipe(
    Effect.mapError(() => SettingsError.about(`the config file ${path} must contain a JSON object, not ${shown(json)}`))
  )
  const unknownNames = Object.keys(settings).filter((name) => !keys.includes(name))
  if (unknownNames.length > 0) {
    return yield* new SettingsError({ errors: unknownNames.map((name) => unknownSetting(name, path, keys)) })
  }
  const values = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null))
  return { values, place: (key) => `"${key}" in ${path}`, unknownNames } satisfies ConfigSource
})
