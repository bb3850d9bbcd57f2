/**
 * A log store backed by a SQLite file in the data directory, using Node's built-in SQLite.
 *
 * Each write is one transaction and one sync of the write-ahead log, on a separate thread. The whole log is read and
 * verified when the store is opened, so a node never runs on a corrupt log. A log that is rejected is not modified.
 */
import { Effect, Layer, Scope } from "effect"
import { SecureRandom } from "effect/crypto"
import { Hex } from "effect/encoding"
import { type NodeId, StoreId } from "../../raft/Membership.ts"
import { LogStore, type LogStoreError } from "../LogStore.ts"
import * as DataDirectory from "./DataDirectory.ts"
import { withSpaceCheck } from "./DiskSpace.ts"
import * as Watermark from "./DurableWriteWatermark.ts"
import * as FileOwnership from "./FileOwnership.ts"
import { syncPath } from "./FileSync.ts"
import * as IncompleteRestoreMarker from "./IncompleteRestoreMarker.ts"
import { attempt, failure } from "./LogErrors.ts"
import { LogScrubber } from "./LogScrubber.ts"
import * as LogThread from "./LogThread.ts"
import * as NewLogFile from "./NewLogFile.ts"
import * as Recovery from "./Recovery.ts"
import * as RejoinDirectory from "./RejoinDirectory.ts"
import { enableWal, openReader, pathIn, usesWal, walPathIn } from "./SqliteConnection.ts"
import { makeSqliteDisk } from "./SqliteDisk.ts"
import * as SqliteLogFile from "./SqliteLogFile.ts"
import { type Verify, verifyOnThread } from "./verifier/Verifier.ts"
import { makeWritePath } from "./WritePath.ts"

export interface Options {
  /** The node that the log must belong to. Null accepts the existing log of any node. */
  readonly nodeId: NodeId | null
  /** The data directory, created if missing. It belongs to one node, and only one process may use it at a time. */
  readonly dataDir: string
  /**
   * A hook that runs after the directory is locked and before it is read. The default rejects an unfinished restore.
   */
  readonly prepare?: Effect.Effect<void, LogStoreError>
  /** Starts the thread that writes the log. Tests replace it to inject faults. */
  readonly startThread?: LogThread.Start
  /** Verifies the open log during a scrub. Tests replace it to avoid the cost of a thread. */
  readonly verify?: Verify
}

/** Opens the log in a data directory, and creates both if necessary. */
export const layer = (options: Options): Layer.Layer<LogStore, LogStoreError, SecureRandom.SecureRandom> =>
  Layer.effect(LogStore, Effect.suspend(() => make(options)))

const make = Effect.fnUntraced(function*(options: Options) {
  const { dataDir, prepare, startThread = LogThread.startWorker, verify = verifyOnThread } = options
  // A lock that is retaken later must also outlast the open log.
  const lockScope = yield* Scope.fork(yield* Scope.Scope)
  yield* Scope.provide(DataDirectory.acquire(dataDir), lockScope)
  yield* warnIfUnsyncable(dataDir)
  yield* prepare ?? attempt(dataDir, () => IncompleteRestoreMarker.refuse(dataDir))
  yield* attempt(dataDir, () => RejoinDirectory.finishMove(dataDir))
  yield* attempt(dataDir, () => NewLogFile.finishSwitch(dataDir))
  yield* createOnce(dataDir, options.nodeId)
  yield* attempt(dataDir, () => SqliteLogFile.sync(dataDir))
  const scrubber = new LogScrubber(dataDir, verify)
  yield* Effect.addFinalizer(() =>
    Effect.timeoutOption(Effect.interruptible(scrubber.close()), LogThread.closeMillisMax)
  )
  const { found: { sequence, ...found }, thread } = yield* Effect.acquireRelease(
    Effect.map(readConfirmed(dataDir, options.nodeId), ({ found, reader }) => ({
      found,
      thread: new LogThread.LogThread(dataDir, reader, startThread)
    })),
    ({ thread }) => thread.close()
  )
  const { nodeId, storeId } = found
  yield* thread.open(storeId)
  const ownership = yield* FileOwnership.track(dataDir, lockScope)
  const findLostFile = ownership.findLostFile()
  const boots = found.boots + 1
  const disk = makeSqliteDisk(thread, {
    dataDir,
    boots,
    sequence,
    tail: { hardState: found.hardState, start: found.start, last: found.entries.at(-1) ?? found.start },
    schema: SqliteLogFile.schemaFor(nodeId, storeId),
    exclusively: (rewrite) => scrubber.excluded(ownership.rewriting(rewrite)),
    reopen: thread.reopen(storeId, scrubber.close())
  })
  return LogStore.of({
    recovered: { ...found, boots },
    write: makeWritePath(disk, ({ message }) => failure("io", dataDir, `an earlier write failed: ${message}`)),
    scrub: (pause) =>
      Effect.suspend(() => scrubber.scrub(thread, { dataDir, nodeId, sequence: disk.sequence() }, pause, findLostFile)),
    findLostFile
  })
})

const warnIfUnsyncable = Effect.fnUntraced(function*(dataDir: string) {
  if (yield* attempt(dataDir, () => syncPath(dataDir))) return
  yield* Effect.logWarning(
    `The file system of ${dataDir} cannot sync directories: after a power failure, new files may be missing there, ` +
      "and this node may need --rejoin. Put the data on a local disk."
  )
})

const createOnce = Effect.fnUntraced(function*(dataDir: string, nodeId: NodeId | null) {
  const companions = [walPathIn(dataDir), Watermark.pathIn(dataDir)]
  yield* attempt(dataDir, () => DataDirectory.checkPermissions(dataDir, [pathIn(dataDir), ...companions]))
  if (yield* attempt(dataDir, () => SqliteLogFile.exists(dataDir, companions))) return
  if (nodeId === null) return yield* failure("corrupt", dataDir, `${pathIn(dataDir)} is missing`)
  const random = yield* SecureRandom.SecureRandom
  const storeId = StoreId.make(Hex.encode(yield* random.randomBytes(16)))
  yield* attempt(dataDir, () => withSpaceCheck(dataDir, () => SqliteLogFile.create(dataDir, nodeId, storeId)))
})

/**
 * SQLite reports some failed reads as corruption, and the remedy for corruption discards the log. The log therefore
 * counts as corrupt only if its files are readable and a second attempt fails too.
 */
const readConfirmed = (dataDir: string, nodeId: NodeId | null) =>
  Effect.catchIf(
    attempt(dataDir, () => read(dataDir, nodeId)),
    ({ reason }) => reason === "corrupt",
    () =>
      attempt(dataDir, () => {
        SqliteLogFile.checkReadable(dataDir)
        return read(dataDir, nodeId)
      }).pipe(
        Effect.tap(Effect.logWarning(`The log in ${dataDir} could be read only at the second attempt. Check the disk.`))
      )
  )

/** Returns the log's contents, and a connection in WAL mode, which the caller must close. */
const read = (dataDir: string, nodeId: NodeId | null) => {
  const verified = readAndVerify(dataDir, nodeId)
  if (verified.isInWalMode) return verified
  // The switch modifies the file, so it must follow the verification.
  verified.reader.close()
  withSpaceCheck(dataDir, () => {
    if (!enableWal(dataDir)) throw failure("not-writable", dataDir, "SQLite cannot enable WAL mode")
  })
  return readAndVerify(dataDir, nodeId)
}

const readAndVerify = (dataDir: string, nodeId: NodeId | null) => {
  SqliteLogFile.checkHeader(dataDir)
  const reader = openReader(dataDir)
  try {
    SqliteLogFile.checkStructure(reader, dataDir)
    const identity = Recovery.readStore(reader, dataDir, nodeId)
    const found = Recovery.recover(reader, dataDir)
    checkWatermark(dataDir, identity.storeId, found.sequence)
    reader.exec("PRAGMA shrink_memory")
    return { reader, isInWalMode: usesWal(reader), found: { ...found, ...identity } }
  } catch (thrown) {
    reader.close()
    throw thrown
  }
}

/** Checks that the log still contains the last write that the watermark records as durable. */
const checkWatermark = (dataDir: string, storeId: StoreId, sequence: number): void => {
  const acknowledged = Watermark.read(dataDir, storeId)
  if (acknowledged <= sequence) return
  const detail = `it ends with write ${sequence}, but write ${acknowledged} was acknowledged. The end of ` +
    `${pathIn(dataDir)} or of its -wal file is lost`
  throw failure("corrupt", dataDir, detail)
}
