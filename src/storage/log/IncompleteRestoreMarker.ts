/**
 * The marker file for an unfinished `snapshot restore`. A node refuses to start while the marker is in its data
 * directory.
 *
 * After the first step of a restore, the directory has an empty log and no snapshot. A node started on that directory
 * would bootstrap a new cluster, with fencing tokens restarting at 1. The marker is therefore synced first and removed
 * last. Building the directory elsewhere and renaming it is not an option, because the directory may be a mount point.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as DataDirectory from "./DataDirectory.ts"
import { syncPath } from "./FileSync.ts"
import { failure } from "./LogErrors.ts"

export const name = "restoring"

const pathIn = (dataDir: string): string => join(dataDir, name)

const markerText =
  "A restore from a backup has started here. While this file exists, no node starts on this directory.\n"

export const mark = (dataDir: string): void => {
  DataDirectory.make(dataDir)
  writeFileSync(pathIn(dataDir), markerText, { mode: 0o600 })
  syncPath(pathIn(dataDir))
  syncPath(dataDir)
}

/** Removes the restore marker. Call only when all restored data is durable. */
export const unmark = (dataDir: string): void => {
  rmSync(pathIn(dataDir))
  syncPath(dataDir)
}

export const refuse = (dataDir: string): void => {
  if (existsSync(pathIn(dataDir))) throw failure("unfinished", dataDir, "")
}

/**
 * Removes the files of an interrupted restore. Fails if the marker is gone, which means that a concurrent restore has
 * finished.
 */
export const clear = (dataDir: string): void => {
  if (!existsSync(pathIn(dataDir))) throw failure("in-use", dataDir, "")
  const isOurs = (found: string) => found === "snapshots" || found.startsWith("log.")
  for (const found of readdirSync(dataDir)) if (isOurs(found)) rmSync(join(dataDir, found), { recursive: true })
}
