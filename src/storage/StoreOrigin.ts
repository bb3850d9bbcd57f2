/**
 * Records which release created a data directory, in the file `created-by`, which earlier releases ignore. A
 * directory without the file counts as upgraded, which is the safe assumption.
 */
import { Context, Effect, Layer } from "effect"
import { readFile, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { version } from "../config/ReleaseVersion.ts"
import { LogStore } from "./LogStore.ts"

const pathIn = (dataDir: string): string => join(dataDir, "created-by")

/** Records that this release has created the data. */
export const record = (dataDir: string): Effect.Effect<void> =>
  Effect.ignore(Effect.tryPromise(() => writeFile(pathIn(dataDir), `${version}\n`, { mode: 0o600, flush: true })))

export class StoreOrigin extends Context.Service<StoreOrigin, {
  /** Whether the data may come from another release. */
  readonly wasUpgraded: boolean
  /** The release that created the data, or an empty string if that is unknown. */
  readonly createdBy: string
}>()("storage/StoreOrigin") {
  static readonly layer = ({ dataDir }: { readonly dataDir: string }): Layer.Layer<StoreOrigin, never, LogStore> =>
    Layer.effect(
      StoreOrigin,
      Effect.gen(function*() {
        const { entries, start } = (yield* LogStore).recovered
        if (start.index === 0 && entries.length === 0) {
          yield* record(dataDir)
          return { wasUpgraded: false, createdBy: version }
        }
        const createdBy = yield* Effect.orElseSucceed(
          Effect.tryPromise(() => readFile(pathIn(dataDir), "utf8")),
          () => ""
        )
        return { wasUpgraded: createdBy.trim() !== version, createdBy: createdBy.trim() }
      })
    )
}
