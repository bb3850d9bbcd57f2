/**
 * Keeps the issuers' keys in the data directory, so that a node that restarts during an issuer's outage still verifies
 * tokens. The file is only a cache: a node works without it, and never waits for a write. One fiber performs all I/O,
 * so a hung disk occupies at most one thread.
 */
import { Deferred, Effect, Latch, Schema, type Scope } from "effect"
import { readFile, rename, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { tryFile } from "../../storage/FileError.ts"
import { PublishedKeys } from "./IssuerClient.ts"

/** `downloadedAt` is in Unix milliseconds, because the monotonic clock does not outlast the process. */
const SavedKeys = Schema.Struct({ ...PublishedKeys.fields, downloadedAt: Schema.Finite })
export type SavedKeys = typeof SavedKeys.Type

/** By source: the settings that determine where an issuer's keys come from. */
const Content = Schema.fromJsonString(Schema.Record(Schema.String, SavedKeys))

export interface TextFile {
  /** Null if the file does not exist. */
  readonly read: Effect.Effect<string | null, string>
  readonly replace: (text: string) => Effect.Effect<void, string>
}

export const pathIn = (dataDir: string): string => join(dataDir, "issuer-keys.json")

export const inDirectory = (dataDir: string): TextFile => {
  const path = pathIn(dataDir)
  const temporary = `${path}.tmp`
  return {
    read: tryFile(() => readFile(path, "utf8"))
      .pipe(Effect.catch((error) => error.code === "ENOENT" ? Effect.succeed(null) : Effect.fail(error.message))),
    // The directory is not synced: after a crash, the previous version is still valid until its maximum age.
    replace: (text) =>
      Effect.tryPromise({
        try: () => writeFile(temporary, text, { mode: 0o600, flush: true }).then(() => rename(temporary, path)),
        catch: String
      })
  }
}

export interface IssuerKeysFile {
  /** Waits until the file has been read. */
  readonly saved: (source: string) => Effect.Effect<SavedKeys | undefined>
  /** Returns immediately. If the disk is slow, only the latest keys are written. */
  readonly save: (source: string, keys: SavedKeys) => void
}

/** How long a starting node waits for the file. Keys that are read later are still used. */
const readWaitMillis = 1_000

const withReason = (log: Effect.Effect<void>) => (reason: unknown) =>
  Effect.annotateLogs(log, { reason: String(reason).slice(0, 300) })

const warnUnreadable = withReason(Effect.logWarning("Ignoring the saved signing keys of the issuers"))
const warnUnwritable = withReason(Effect.logWarning("Cannot save the signing keys of the issuers"))

/** Keys of other sources than these are dropped at the next write. */
export const open = Effect.fnUntraced(function*(
  file: TextFile,
  sources: ReadonlyArray<string>
): Effect.fn.Return<IssuerKeysFile, never, Scope.Scope> {
  const loaded = Deferred.makeUnsafe<Readonly<Record<string, SavedKeys>>>()
  const downloaded = new Map<string, SavedKeys>()
  const isDirty = Latch.makeUnsafe(false)
  const load = file.read.pipe(
    Effect.flatMap((text) => Schema.decodeEffect(Content)(text ?? "{}")),
    Effect.catch((reason) => Effect.as(warnUnreadable(reason), {}))
  )
  const write = Effect.gen(function*() {
    const previous = yield* Deferred.await(loaded)
    yield* isDirty.await
    isDirty.closeUnsafe()
    const latest = Object.fromEntries(sources.map((source) => [source, downloaded.get(source) ?? previous[source]]))
    yield* file.replace(JSON.stringify(latest)).pipe(Effect.catch(warnUnwritable))
  })
  yield* Effect.forkScoped(Effect.andThen(Deferred.into(load, loaded), Effect.forever(write)))
  yield* Effect.timeoutOption(Deferred.await(loaded), readWaitMillis)
  return {
    saved: (source) => Effect.map(Deferred.await(loaded), (content) => content[source]),
    save: (source, keys) => {
      downloaded.set(source, keys)
      isDirty.openUnsafe()
    }
  }
})
