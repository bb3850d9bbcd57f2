/**
 * The files that keep a restored cluster and the cluster that it replaces from serving at the same time. They are text,
 * because an operator records a decision by deleting one. Unlike a flag, that decision cannot outlive its occasion.
 */
import { Effect } from "effect"
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { syncPath } from "./log/FileSync.ts"
import { attempt } from "./log/LogErrors.ts"

/** A restored node has yet to ask the old members. The file lists them. */
export const unconfirmed = "restore-unconfirmed"

/** An old member has objected to the restored node. The file has the reason. */
export const blocked = "restore-blocked"

/** A restored cluster has replaced this node's cluster. The file has the reason. */
export const superseded = "superseded"

type Marker = typeof unconfirmed | typeof blocked | typeof superseded

/** Returns the text of a marker, or null if it does not exist. */
export const read = (dataDir: string, marker: Marker) =>
  attempt(dataDir, () => {
    const path = join(dataDir, marker)
    return existsSync(path) ? readFileSync(path, "utf8").trim() : null
  })

/** Atomically and durably creates or replaces a marker. */
export const write = (dataDir: string, marker: Marker, text: string) =>
  attempt(dataDir, () => {
    const path = join(dataDir, marker)
    writeFileSync(`${path}.part`, `${text}\n`, { mode: 0o600, flush: true })
    renameSync(`${path}.part`, path)
    syncPath(dataDir)
  })

export const remove = (dataDir: string, marker: Marker) =>
  Effect.asVoid(attempt(dataDir, () => {
    rmSync(join(dataDir, marker), { force: true })
    syncPath(dataDir)
  }))
