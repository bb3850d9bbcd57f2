/**
 * The mark of a data directory in which `snapshot restore` is not finished.
 *
 * After its first step the directory has an empty log and no snapshot. A node that started on that would found a new
 * cluster, whose tokens begin at 1 again. So the mark is durable before anything else is written, and is removed
 * last; no node starts while it is there. The directory may be a mount point, so it cannot be built elsewhere and
 * renamed.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as DataDirectory from "./DataDirectory.ts"
import { failure } from "./LogErrors.ts"

export const name = "restoring"

const pathIn = (dataDir: string): string => join(dataDir, name)

const markerText =
  "A restore from a backup has begun here. While this file is here, no node starts on this directory.\n"

export const mark = (dataDir: string): void => {
  DataDirectory.make(dataDir)
  writeFileSync(pathIn(dataDir), markerText, { mode: 0o600 })
  DataDirectory.sync(pathIn(dataDir))
  DataDirectory.sync(dataDir)
}

/** Everything is written and durable. */
export const unmark = (dataDir: string): void => {
  rmSync(pathIn(dataDir))
  DataDirectory.sync(dataDir)
}

export const refuse = (dataDir: string): void => {
  if (existsSync(pathIn(dataDir))) throw failure("unfinished", dataDir, "")
}

/** Removes what an interrupted attempt has left. If the mark is missing, another attempt was finished meanwhile. */
export const clear = (dataDir: string): void => {
  if (!existsSync(pathIn(dataDir))) throw failure("in-use", dataDir, "")
  const isOurs = (found: string) => found === "snapshots" || found.startsWith("log.")
  for (const found of readdirSync(dataDir)) if (isOurs(found)) rmSync(join(dataDir, found), { recursive: true })
}
