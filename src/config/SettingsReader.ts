/**
 * Reads each setting from the first source that has it, and remembers that source. An invalid value produces an error
 * message and reading continues, so that the user sees all mistakes at once.
 */
import { type Config, ConfigProvider, Effect } from "effect"
import type { ConfigSource } from "./ConfigSource.ts"
import type { Setting } from "./SettingDefinition.ts"
import { settings, type Values } from "./Settings.ts"
import { shown } from "./SettingsError.ts"

export type Key = keyof Values

export interface ParsedSettings {
  /** The value of each setting, or null if it is unset or invalid. */
  readonly values: { readonly [K in Key]: Values[K] | null }
  readonly errors: ReadonlyArray<string>
  /** Whether any source has the setting, even with an invalid value. */
  readonly isGiven: (key: Key) => boolean
  /**
   * Describes a setting's value and source for a message, such as `is 99 (from HOLDFAST_HTTP_PORT)`. Uses `value` if no
   * source has the setting.
   */
  readonly describe: (key: Key, value: unknown) => string
}

export const read = Effect.fnUntraced(function*(sources: ReadonlyArray<ConfigSource>) {
  const sourceOf = (key: string) => sources.find(({ values }) => Object.hasOwn(values, key))
  const describe = (key: string, value: unknown) => {
    const source = sourceOf(key)
    return source === undefined
      ? `is ${shown(value)} (by default)`
      : `is ${shown(source.values[key])} (from ${source.place(key)})`
  }
  const values: Record<string, unknown> = {}
  const errors: Array<string> = []
  for (const setting of Object.values<Setting<unknown>>(settings)) {
    values[setting.key] = yield* valueOf(setting, sourceOf(setting.key)).pipe(
      Effect.catchTag("ConfigError", () => {
        errors.push(`${setting.key} ${describe(setting.key, null)}, but must be ${setting.allowed}`)
        return Effect.succeed(null)
      })
    )
  }
  const isGiven = (key: string) => sourceOf(key) !== undefined
  // Each value was decoded by its own setting's `Config`, so the cast is safe.
  return { values: values as ParsedSettings["values"], errors, isGiven, describe } satisfies ParsedSettings
})

const valueOf = (
  { config, fallback }: Setting<unknown>,
  source: ConfigSource | undefined
): Effect.Effect<unknown, Config.ConfigError> =>
  source === undefined ? Effect.succeed(fallback) : config.parse(ConfigProvider.fromUnknown(source.values))
