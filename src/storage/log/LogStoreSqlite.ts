/**
 * A log store backed by a SQLite file in the data directory, using Node's built-in SQLite.
 *
 * Each write is one transaction and one sync of the write-ahead log. The whole log is read and verified when the store
 * is opened, so a node never runs on a corrupt log.
 */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { Hex } from "effect/encoding"
import { DatabaseSync } from "node:sqlite"
import { type NodeId, StoreId } from "../../raft/Membership.ts"
import { LogStore, type LogStoreError } from "../LogStore.ts"
import * as DataDirectory from "./DataDirectory.ts"
import * as Watermark from "./DurableWriteWatermark.ts"
import * as IncompleteRestoreMarker from "./IncompleteRestoreMarker.ts"
import { attempt, failure } from "./LogErrors.ts"
import * as Recovery from "./Recovery.ts"
import * as SqliteLogFile from "./SqliteLogFile.ts"
import { makeSqliteDisk } from "./SqliteWriter.ts"
import * as WalSync from "./WalSync.ts"
import { makeWritePath } from "./WritePath.ts"

export interface Options {
  readonly nodeId: NodeId
  /** The data directory, created if missing. It belongs to one node, and only one process may use it at a time. */
  readonly dataDir: string
  /**
   * A hook that runs after the directory is locked and before it is read. The default rejects an unfinished restore.
   */
  readonly prepare?: Effect.Effect<void, LogStoreError>
}

/** Opens the log in a data directory, and creates both if necessary. */
export const layer = (options: Options): Layer.Layer<LogStore, LogStoreError, SecureRandom.SecureRandom> =>
  Layer.effect(LogStore, Effect.suspend(() => make(options)))

const make = Effect.fnUntraced(function*({ dataDir, nodeId, prepare }: Options) {
  yield* DataDirectory.acquire(dataDir)
  yield* warnIfUnsyncable(dataDir)
  yield* prepare ?? attempt(dataDir, () => IncompleteRestoreMarker.refuse(dataDir))
  yield* createOnce(dataDir, nodeId)
  const database = yield* open(dataDir)
  const storeId = yield* attempt(dataDir, () => Recovery.readStore(database, dataDir, nodeId))
  const { sequence, ...found } = yield* attempt(dataDir, () => Recovery.recover(database, dataDir))
  const watermark = yield* openWatermark(dataDir, storeId, sequence)
  const tail = { hardState: found.hardState, start: found.start, last: found.entries.at(-1) ?? found.start }
  const boots = found.boots + 1
  const wal = yield* Effect.acquireRelease(
    attempt(dataDir, () => WalSync.open(dataDir)),
    ({ close }) => Effect.ignore(attempt(dataDir, close))
  )
  yield* checkpointOnOpen(dataDir, database, wal)
  const options = { boots, database, dataDir, sequence, storeId, tail, wal, watermark }
  const disk = yield* attempt(dataDir, () => makeSqliteDisk(options))
  return {
    recovered: { ...found, nodeId, storeId, boots },
    ...makeWritePath(disk, ({ message }) => failure("io", dataDir, `an earlier write failed: ${message}`))
  }
})

const warnIfUnsyncable = Effect.fnUntraced(function*(dataDir: string) {
  if (yield* attempt(dataDir, () => DataDirectory.sync(dataDir))) return
  yield* Effect.logWarning(
    `The file system of ${dataDir} cannot sync directories: after a power failure, new files may be missing there, ` +
      "and this node may need --rejoin. Put the data on a local disk."
  )
})

const createOnce = Effect.fnUntraced(function*(dataDir: string, nodeId: NodeId) {
  const companions = [`${SqliteLogFile.pathIn(dataDir)}-wal`, Watermark.pathIn(dataDir)]
  yield* attempt(dataDir, () => DataDirectory.checkPermissions(dataDir, [SqliteLogFile.pathIn(dataDir), ...companions]))
  if (yield* attempt(dataDir, () => SqliteLogFile.exists(dataDir, companions))) return
  const random = yield* SecureRandom.SecureRandom
  const storeId = StoreId.make(Hex.encode(yield* random.randomBytes(16)))
  yield* attempt(dataDir, () => SqliteLogFile.create(dataDir, nodeId, storeId))
})

// Closing checkpoints and removes the write-ahead log. A failure there loses nothing: every acknowledged write is
// durable, and the next start reads it from the write-ahead log.
const open = Effect.fnUntraced(function*(dataDir: string) {
  yield* attempt(dataDir, () => SqliteLogFile.sync(dataDir))
  yield* attempt(dataDir, () => SqliteLogFile.checkHeader(dataDir))
  const database = yield* Effect.acquireRelease(
    attempt(dataDir, () => new DatabaseSync(SqliteLogFile.pathIn(dataDir))),
    (database) => Effect.ignore(attempt(dataDir, () => database.close()))
  )
  yield* attempt(dataDir, () => SqliteLogFile.configure(database, dataDir))
  return database
})

/**
 * Checkpoints any data that a killed process left in the write-ahead log. A sync alone would not be enough. After a
 * failed sync, the page cache can hold data that is not on disk, and the next sync still reports success. The
 * checkpoint rewrites the data, which forces it to disk.
 */
const checkpointOnOpen = (dataDir: string, database: DatabaseSync, { sync }: WalSync.WalSync) =>
  attempt(dataDir, () => database.exec("PRAGMA wal_checkpoint(TRUNCATE)")).pipe(
    // Without this sync, the old tail of the write-ahead log could reappear and override the database file.
    Effect.andThen(sync),
    Effect.catchIf(({ reason }) => reason === "full", () => Effect.void)
  )

/**
 * Opens the watermark file, which records the last durable write, and checks that the log still contains that write.
 */
const openWatermark = Effect.fnUntraced(function*(dataDir: string, storeId: StoreId, sequence: number) {
  const acknowledged = yield* attempt(dataDir, () => Watermark.read(dataDir, storeId))
  if (acknowledged > sequence) {
    const detail = `it ends with write ${sequence}, but write ${acknowledged} was acknowledged. The end of ` +
      `${SqliteLogFile.pathIn(dataDir)} or of its -wal file is lost`
    return yield* failure("corrupt", dataDir, detail)
  }
  return yield* Effect.acquireRelease(
    attempt(dataDir, () => Watermark.open(dataDir, storeId)),
    (watermark) => Effect.ignore(attempt(dataDir, watermark.close))
  )
})
