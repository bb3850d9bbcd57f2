/**
 * Implements `--rejoin`: moves a node's data aside, so that the node joins as a new member and fetches the cluster's
 * data. Nothing is deleted; the old data stays in a subdirectory until an operator removes it.
 *
 * A marker file disables the flag after its first use. An operator may forget the flag in a service definition, and if
 * every node moved its data aside on every start, all data would be lost.
 */
import { Effect, FileSystem, Path, type PlatformError } from "effect"
import { existsSync, mkdirSync, readdirSync, renameSync } from "node:fs"
import { basename, join } from "node:path"
import { describeFileError } from "../../config/FileErrors.ts"
import * as DataDirectory from "./DataDirectory.ts"
import * as Watermark from "./DurableWriteWatermark.ts"
import { syncPath } from "./FileSync.ts"
import * as IncompleteRestoreMarker from "./IncompleteRestoreMarker.ts"
import { attempt, failure } from "./LogErrors.ts"
import * as SqliteConnection from "./SqliteConnection.ts"

const markerText = "This node has rejoined with --rejoin. While this file exists, --rejoin has no effect.\n"

/** Moves the node's data aside, unless the node has already rejoined. Call before the data directory is opened. */
export const setAsideOnce = Effect.fnUntraced(function*(dataDir: string) {
  const fs = yield* FileSystem.FileSystem
  const marker = (yield* Path.Path).join(dataDir, "rejoined")
  if (yield* orNotWritable(dataDir, fs.exists(marker))) {
    return yield* Effect.logWarning(
      "--rejoin has no effect because this node has already rejoined: start it without the flag. If " +
        `its data is stale again, delete ${marker} first`
    )
  }
  const aside = yield* setAside(dataDir)
  yield* orNotWritable(dataDir, fs.writeFileString(marker, markerText))
  const found = aside === null
    ? `${dataDir} had no data to move aside; joining as a new member`
    : `moved this node's data to ${aside}; joining as a new member. Keep that directory until the ` +
      "cluster is healthy, then delete it"
  yield* Effect.logWarning(`--rejoin: ${found}`)
})

const orNotWritable = <A, R>(dataDir: string, done: Effect.Effect<A, PlatformError.PlatformError, R>) =>
  Effect.mapError(done, (error) => failure("not-writable", dataDir, describeFileError(error), error))

/** Moves the data to a subdirectory and returns its path, or null without data. The directory must not be in use. */
export const setAside = Effect.fnUntraced(function*(dataDir: string) {
  yield* DataDirectory.acquire(dataDir)
  return yield* attempt(dataDir, () => moveAside(dataDir, readdirSync(dataDir)))
}, Effect.scoped)

/**
 * Orders the files to move: the log first, and its watermark last. An interrupted move thus leaves a watermark without
 * a log, and a node refuses to start in that state.
 */
export const inOrder = (names: ReadonlyArray<string>): ReadonlyArray<string> => {
  const [log, watermark] = [SqliteConnection.pathIn, Watermark.pathIn].map((pathIn) => basename(pathIn("")))
  const rank = (name: string) => (name === log ? 0 : name === watermark ? 2 : 1)
  // The data directory may be a mount point, which contains `lost+found`.
  const isOurs = (name: string) => name !== "LOCK" && name !== "lost+found" && !name.startsWith("set-aside-")
  return names.filter(isOurs).toSorted((a, b) => rank(a) - rank(b))
}

/** Whether a start reads this file. Includes the traces of an interrupted rejoin or restore. */
export const isStoreFile = (name: string): boolean =>
  /^(log\.|snapshots$|admitted-)/.test(name) || name === IncompleteRestoreMarker.name

/** Moves files to a new subdirectory and returns its path, or null without files. The directory must be locked. */
export const moveAside = (dataDir: string, files: ReadonlyArray<string>): string | null => {
  const names = inOrder(files)
  if (names.length === 0) return null
  const aside = unusedDirectory(dataDir)
  mkdirSync(aside, { mode: 0o700 })
  syncPath(dataDir)
  for (const name of names) {
    renameSync(join(dataDir, name), join(aside, name))
    syncPath(aside)
    syncPath(dataDir)
  }
  return aside
}

const unusedDirectory = (dataDir: string, n = 1): string => {
  const path = join(dataDir, `set-aside-${n}`)
  return existsSync(path) ? unusedDirectory(dataDir, n + 1) : path
}
