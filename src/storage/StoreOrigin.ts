/**
 * Records which release created a data directory, in the file `created-by`, which earlier releases ignore. Only
 * `holdfast status` uses the record, so the file is not synced, and a directory without it counts as upgraded.
 */
import { Context, Effect, Layer } from "effect"
import { readFile, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { version } from "../config/ReleaseVersion.ts"
import { LogStore } from "./LogStore.ts"

export class StoreOrigin extends Context.Service<StoreOrigin, {
  /** Whether the data may come from another release. */
  readonly wasUpgraded: boolean
}>()("storage/StoreOrigin") {
  static readonly layer = ({ dataDir }: { readonly dataDir: string }): Layer.Layer<StoreOrigin, never, LogStore> =>
    Layer.effect(
      StoreOrigin,
      Effect.gen(function*() {
        const { entries, start } = (yield* LogStore).recovered
        const path = join(dataDir, "created-by")
        if (start.index === 0 && entries.length === 0) {
          yield* Effect.ignore(Effect.tryPromise(() => writeFile(path, `${version}\n`, { mode: 0o600 })))
          return { wasUpgraded: false }
        }
        const createdBy = yield* Effect.orElseSucceed(Effect.tryPromise(() => readFile(path, "utf8")), () => "")
        return { wasUpgraded: createdBy.trim() !== version }
      })
    )
}
