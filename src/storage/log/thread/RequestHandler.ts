/**
 * Executes the requests to the log thread, and makes each write durable before it responds.
 *
 * SQLite's own sync uses `fsync`, which also writes the modification time and takes twice as long on a journaling file
 * system. A commit is therefore synced here with `fdatasync`, which omits only metadata that is not needed to read the
 * file. SQLite still performs the syncs around a checkpoint and for the header of a new write-ahead log.
 */
import { closeSync, fdatasyncSync, openSync, renameSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import type { StoreId } from "../../../raft/Membership.ts"
import { unlessFull, withSpaceCheck } from "../DiskSpace.ts"
import * as Watermark from "../DurableWriteWatermark.ts"
import { syncPath } from "../FileSync.ts"
import * as NewLogFile from "../NewLogFile.ts"
import { openWriter, walPathIn } from "../SqliteConnection.ts"
import type { Failure, Request, Response } from "./Protocol.ts"
import { SqliteWriter } from "./SqliteWriter.ts"
import * as WalCheck from "./WalCheck.ts"

/** Returns a function that handles a request and calls `respond` once. The first request must be `Open`. */
export const makeHandler = (respond: (response: Response) => void): (request: Request) => void => {
  const closers: Array<() => void> = []
  let log: OpenLog
  /** The new file of a rewrite, which receives the writes until it is committed. */
  let rewrite: Rewrite | null = null
  const close = (): null => {
    rewrite?.database.close()
    for (const closer of closers.splice(0).toReversed()) closer()
    return null
  }
  const execute = (request: Request): Response => {
    switch (request._tag) {
      case "Open":
        log = open(request, closers)
        return checkpointOnOpen(log)
      case "Write":
        ;(rewrite ?? log).writer.write(request)
        return rewrite === null ? sync(() => fdatasyncSync(log.wal)) : null
      case "Row":
        return { row: log.writer.rowAt(request.index) }
      case "CheckWal":
        return { corruption: checkWal(log, withSpaceCheck(log.dataDir, () => log.writer.walFrames())) }
      case "BeginRewrite":
        rewrite = beginRewrite(log, request.schema)
        return null
      case "CommitRewrite": {
        const response = commitRewrite(log, rewrite!, request.sequence)
        rewrite = null
        return response ?? close()
      }
      case "Close":
        return close()
    }
  }
  return (request) => {
    let response: Response
    try {
      response = execute(request)
    } catch (thrown) {
      const isRewrite = rewrite !== null || request._tag === "BeginRewrite"
      response = { failure: { ...failureOf(thrown), isRewrite } }
      if (isRewrite) abandonRewrite(log, rewrite)
      rewrite = null
    }
    const isDurable = request._tag === "Write" && response === null && rewrite === null
    respond(response)
    // Recorded after the response, so that it delays no acknowledgment.
    if (isDurable) log.watermark.record(request.sequence)
  }
}

interface OpenLog {
  readonly dataDir: string
  readonly storeId: StoreId
  readonly writer: SqliteWriter
  /** The descriptor of the write-ahead log. SQLite does not replace that file while a connection is open. */
  readonly wal: number
  readonly watermark: Watermark.Watermark
}

const open = ({ dataDir, storeId }: Extract<Request, { _tag: "Open" }>, closers: Array<() => void>): OpenLog => {
  NewLogFile.finishSwitch(dataDir)
  NewLogFile.discard(dataDir)
  const database = openWriter(dataDir)
  closers.push(() => database.close())
  const writer = new SqliteWriter(database, dataDir, storeId)
  const wal = openSync(walPathIn(dataDir), "r+")
  closers.push(() => closeSync(wal))
  const watermark = Watermark.open(dataDir, storeId)
  closers.push(watermark.close)
  return { dataDir, storeId, writer, wal, watermark }
}

/**
 * Checkpoints any data that a killed process left in the write-ahead log. A sync alone would not be enough. After a
 * failed sync, the page cache can hold data that is not on disk, and the next sync still reports success. The
 * checkpoint rewrites the data, which forces it to disk.
 */
const checkpointOnOpen = ({ dataDir, wal, writer }: OpenLog): Response =>
  // Without the sync, the old tail of the write-ahead log could reappear and override the database file.
  unlessFull(dataDir, () => writer.truncateWal()) ? sync(() => fdatasyncSync(wal)) : null

const checkWal = ({ wal }: OpenLog, frames: number): string | null => {
  try {
    return WalCheck.findCorruption(wal, frames)
  } catch (thrown) {
    return `a read failed (${failureOf(thrown).thrown.message})`
  }
}

interface Rewrite {
  readonly database: DatabaseSync
  readonly writer: SqliteWriter
}

const beginRewrite = ({ dataDir, storeId }: OpenLog, schema: string): Rewrite => {
  const database = withSpaceCheck(dataDir, () => NewLogFile.begin(dataDir, schema))
  return { database, writer: new SqliteWriter(database, dataDir, storeId) }
}

/** Makes the new file the log. From the rename on, every failure is final, because the old log may be obsolete. */
const commitRewrite = ({ dataDir, watermark }: OpenLog, { database, writer }: Rewrite, sequence: number): Response => {
  // Closing checkpoints too, but does not report failures.
  withSpaceCheck(dataDir, () => writer.truncateWal())
  database.close()
  const response = sync(() => {
    renameSync(NewLogFile.unfinishedPathIn(dataDir), NewLogFile.repairedPathIn(dataDir))
    syncPath(dataDir)
  })
  // An older release ignores the new file. The watermark keeps that release from starting on the old log.
  if (response === null) watermark.record(sequence)
  return response
}

const abandonRewrite = ({ dataDir }: OpenLog, rewrite: Rewrite | null): void => {
  try {
    if (rewrite?.database.isOpen) rewrite.database.close()
    NewLogFile.discard(dataDir)
  } catch {
    // The next rewrite or the next start deletes the file.
  }
}

const sync = (run: () => void): Response => {
  try {
    run()
    return null
  } catch (thrown) {
    return { failure: { ...failureOf(thrown), isSync: true } }
  }
}

const failureOf = (thrown: unknown): Failure => {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown))
  return { thrown: error, properties: { ...error }, isSync: false }
}
