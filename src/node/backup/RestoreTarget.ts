/**
 * Decides whether a restore may use a directory: it must be empty, or contain only an interrupted restore, or the files
 * of a stopped node that has never belonged to a cluster.
 */
import { Effect, FileSystem } from "effect"
import { basename, join } from "node:path"
import { describeFileError } from "../../config/FileErrors.ts"
import * as DataDirectory from "../../storage/log/DataDirectory.ts"
import * as IncompleteRestoreMarker from "../../storage/log/IncompleteRestoreMarker.ts"
import * as SqliteConnection from "../../storage/log/SqliteConnection.ts"
import { BackupRefused } from "./Backup.ts"
import { hasEmptyLog } from "./Export.ts"

/** Fails if the directory has data. No node can start there until the scope closes. */
export const reserve = Effect.fnUntraced(function*(dataDir: string) {
  const names = yield* namesIn(dataDir)
  if (names.includes(IncompleteRestoreMarker.name)) return
  if (!names.includes(basename(SqliteConnection.pathIn(dataDir)))) {
    const found = names.find((name) => name !== "lost+found")
    if (found === undefined) return
    const message = `${dataDir} is not empty: it contains ${found}. Nothing was modified; choose another directory.`
    return yield* new BackupRefused({ message })
  }
  yield* DataDirectory.acquireToRead(dataDir)
  const hasOnlyLog = names.every((name) => filesOfEmptyNode.test(name)) &&
    (yield* namesIn(join(dataDir, "snapshots"))).length === 0
  if (hasOnlyLog && (yield* hasEmptyLog(dataDir))) return
  const message = `${dataDir} already contains a node's data and was not modified: start that node, move the ` +
    "directory aside, or choose another."
  return yield* new BackupRefused({ message })
})

/** Excludes the directories of an automatic rejoin. A restore leaves data that was set aside in place. */
const filesOfEmptyNode = /^(LOCK|log\..*|snapshots|created-by|rejoined|.*\.json(\.part)?|lost\+found|set-aside-.*)$/

const noNames: Array<string> = []

const namesIn = Effect.fnUntraced(function*(directory: string) {
  return yield* (yield* FileSystem.FileSystem).readDirectory(directory).pipe(
    Effect.catchIf(({ reason }) => reason._tag === "NotFound", () => Effect.succeed(noNames)),
    Effect.mapError((error) =>
      new BackupRefused({ message: `${directory} cannot be used: ${describeFileError(error)}` })
    )
  )
})
