/**
 * Executes the requests to the log thread, and makes each write durable before it responds.
 *
 * SQLite's own sync uses `fsync`, which also writes the modification time and takes twice as long on a journaling file
 * system. A commit is therefore synced here with `fdatasync`, which omits only metadata that is not needed to read the
 * file. SQLite still performs the syncs around a checkpoint and for the header of a new write-ahead log.
 */
import { closeSync, fdatasyncSync, openSync } from "node:fs"
import { unlessFull } from "../DiskSpace.ts"
import * as Watermark from "../DurableWriteWatermark.ts"
import { openWriter, walPathIn } from "../SqliteConnection.ts"
import type { Failure, Request, Response } from "./Protocol.ts"
import { SqliteWriter } from "./SqliteWriter.ts"

/** Returns a function that handles a request and calls `respond` once. The first request must be `Open`. */
export const makeHandler = (respond: (response: Response) => void): (request: Request) => void => {
  const closers: Array<() => void> = []
  let log: OpenLog
  const execute = (request: Request): Response => {
    switch (request._tag) {
      case "Open":
        log = open(request, closers)
        return checkpointOnOpen(log)
      case "Write":
        log.writer.write(request)
        return sync(log)
      case "Position":
        return { position: log.writer.positionAt(request.index) }
      case "Close":
        for (const close of closers.splice(0).toReversed()) close()
        return null
    }
  }
  return (request) => {
    let response: Response
    try {
      response = execute(request)
    } catch (thrown) {
      response = { failure: failureOf(thrown) }
    }
    respond(response)
    // Recorded after the response, so that it delays no acknowledgment.
    if (request._tag === "Write" && response === null) log.watermark.record(request.sequence)
  }
}

interface OpenLog {
  readonly dataDir: string
  readonly writer: SqliteWriter
  /** The descriptor of the write-ahead log. SQLite does not replace that file while a connection is open. */
  readonly wal: number
  readonly watermark: Watermark.Watermark
}

const open = ({ dataDir, storeId }: Extract<Request, { _tag: "Open" }>, closers: Array<() => void>): OpenLog => {
  const database = openWriter(dataDir)
  closers.push(() => database.close())
  const writer = new SqliteWriter(database, dataDir, storeId)
  const wal = openSync(walPathIn(dataDir), "r+")
  closers.push(() => closeSync(wal))
  const watermark = Watermark.open(dataDir, storeId)
  closers.push(watermark.close)
  return { dataDir, writer, wal, watermark }
}

/**
 * Checkpoints any data that a killed process left in the write-ahead log. A sync alone would not be enough. After a
 * failed sync, the page cache can hold data that is not on disk, and the next sync still reports success. The
 * checkpoint rewrites the data, which forces it to disk.
 */
const checkpointOnOpen = (log: OpenLog): Response =>
  // Without the sync, the old tail of the write-ahead log could reappear and override the database file.
  unlessFull(log.dataDir, () => log.writer.truncateWal()) ? sync(log) : null

const sync = ({ wal }: OpenLog): Response => {
  try {
    fdatasyncSync(wal)
    return null
  } catch (thrown) {
    return { failure: { ...failureOf(thrown), isSync: true } }
  }
}

const failureOf = (thrown: unknown): Failure => {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown))
  return { thrown: error, properties: { ...error }, isSync: false }
}
