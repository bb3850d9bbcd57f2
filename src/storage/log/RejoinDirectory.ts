/**
 * The files of an automatic rejoin. The node runs on a new store in the subdirectory `rejoining`, and leaves the
 * corrupt data in place. Once the cluster has admitted the new store, the subdirectory is renamed to `admitted-TIME`.
 * From then on, every start continues to move the corrupt data to `set-aside-TIME`, and the new store into its place.
 */
import { DateTime } from "effect"
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs"
import { basename, join } from "node:path"
import * as DataDirectory from "./DataDirectory.ts"
import { syncPath } from "./FileSync.ts"
import * as SqliteConnection from "./SqliteConnection.ts"

export const pathIn = (dataDir: string): string => join(dataDir, "rejoining")

/** How many copies of corrupt data are kept. Their names also record the recent rejoins. */
export const copiesMax = 3

const [admittedPrefix, asidePrefix] = ["admitted-", "set-aside-"]

/** A time without the colons that Windows rejects, such as `2026-01-31T12-00-00.000Z`. */
const stampOf = (wallMillis: number): string => DateTime.formatIso(DateTime.makeUnsafe(wallMillis)).replaceAll(":", "-")

const stampsIn = (dataDir: string, prefix: string): ReadonlyArray<string> =>
  readdirSync(dataDir)
    .flatMap((name) => name.startsWith(prefix) ? name.slice(prefix.length) : [])
    .filter((stamp) => /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z$/.test(stamp))
    .toSorted()

/** The number of automatic rejoins between two times, up to `copiesMax`. */
export const countBetween = (dataDir: string, fromMillis: number, toMillis: number): number =>
  stampsIn(dataDir, asidePrefix).filter((stamp) => stamp >= stampOf(fromMillis) && stamp <= stampOf(toMillis)).length

/** Makes the new store, which must be closed, the node's data. Returns the new path of the corrupt data. */
export const adopt = (dataDir: string, wallMillis: number): string => {
  renameSync(pathIn(dataDir), join(dataDir, admittedPrefix + stampOf(wallMillis)))
  finishMove(dataDir)
  return join(dataDir, asidePrefix + stampOf(wallMillis))
}

/** Sets aside a new store that is corrupt itself. This counts as a rejoin. */
export const abandon = (dataDir: string, wallMillis: number): void => {
  renameSync(pathIn(dataDir), join(dataDir, asidePrefix + stampOf(wallMillis)))
  syncPath(dataDir)
}

/** Finishes the move of an admitted store, if there is one. The data directory must be locked. */
export const finishMove = (dataDir: string): void => {
  const [stamp] = stampsIn(dataDir, admittedPrefix)
  if (stamp === undefined) return
  const [admitted, aside] = [join(dataDir, admittedPrefix + stamp), join(dataDir, asidePrefix + stamp)]
  syncPath(dataDir)
  // The new log moves in first. Until then, all files of a store in the data directory are old.
  if (existsSync(join(admitted, logName))) {
    DataDirectory.make(aside)
    moveAll(readdirSync(dataDir).filter((name) => name.startsWith("log.") || name === "snapshots"), dataDir, aside)
    moveAll([logName], admitted, dataDir)
  }
  moveAll(readdirSync(admitted).filter((name) => name !== "LOCK"), admitted, dataDir)
  const older = stampsIn(dataDir, asidePrefix).filter((other) => other !== stamp)
  for (const other of older.slice(0, 1 - copiesMax)) rmSync(join(dataDir, asidePrefix + other), { recursive: true })
  rmSync(admitted, { recursive: true })
  syncPath(dataDir)
}

const logName = basename(SqliteConnection.pathIn(""))

const moveAll = (names: ReadonlyArray<string>, from: string, to: string): void => {
  for (const name of names) renameSync(join(from, name), join(to, name))
  syncPath(to)
  syncPath(from)
}
