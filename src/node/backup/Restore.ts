/**
 * Creates the data directory for the first node of a new cluster from a backup. Other nodes then join that node.
 *
 * The new cluster has its own cluster ID and store ID, and all sessions have ended. A restore never modifies existing
 * files, except the leftovers of an interrupted restore. A node refuses to start on such leftovers, and the next
 * restore replaces them.
 */
import { Clock, Effect, FileSystem, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { Hex } from "effect/encoding"
import { basename } from "node:path"
import { empty, initialWithAuthentication } from "../../access/AccessState.ts"
import { AccessTable } from "../../access/AccessTable.ts"
import { describeFileError } from "../../config/FileErrors.ts"
import type { AfterRestore } from "../../lock/StateAfterRestore.ts"
import { ClusterId, type NodeId } from "../../raft/Membership.ts"
import * as IncompleteRestoreMarker from "../../storage/log/IncompleteRestoreMarker.ts"
import { attempt } from "../../storage/log/LogErrors.ts"
import * as LogStoreSqlite from "../../storage/log/LogStoreSqlite.ts"
import * as SqliteConnection from "../../storage/log/SqliteConnection.ts"
import { LogStore } from "../../storage/LogStore.ts"
import * as SnapshotStoreFile from "../../storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore } from "../../storage/SnapshotStore.ts"
import { partsOf } from "../LockStore.ts"
import { blocksOf } from "../snapshots/SnapshotStreams.ts"
import { type Backup, BackupRefused } from "./Backup.ts"
import { restoredCounter } from "./RestoredCounter.ts"

export interface Options {
  readonly nodeId: NodeId
  /** The address that the node's Raft port will have, as `host:port`. */
  readonly raft: string
  readonly dataDir: string
  readonly tokensAbove: number
  readonly grantNow: boolean
  /** Drops all accounts and keys. Authentication stays required if the old cluster required it. */
  readonly forgetKeys: boolean
}

export interface Restored extends AfterRestore {
  readonly clusterId: ClusterId
  /** Whether the restored cluster requires authentication. Inherited from the old cluster. */
  readonly isClosed: boolean
  /** Whether `tokensAbove` has determined the token counter. */
  readonly isAheadOfClock: boolean
}

export const restore = Effect.fnUntraced(function*(backup: Backup, options: Options) {
  const { dataDir, grantNow, tokensAbove } = options
  yield* requireEmpty(dataDir)
  const clockMicros = Number((yield* Clock.currentTimeNanos) / 1000n)
  const counter = yield* restoredCounter(clockMicros, backup.table.highWaterMarks(), tokensAbove)
  const facts = backup.table.afterRestore({ time: 0, tokensAbove: counter, grantNow })
  const clusterId = yield* newClusterId
  yield* attempt(dataDir, () => IncompleteRestoreMarker.mark(dataDir))
  yield* Effect.provide(write(backup, clusterId, options), storesIn(options))
  const isClosed = backup.access.requiresAuthentication
  return { ...facts, clusterId, isClosed, isAheadOfClock: counter > clockMicros } satisfies Restored
})

export const accessAfterRestore = (access: AccessTable, forgetKeys: boolean): AccessTable =>
  forgetKeys ? new AccessTable(access.requiresAuthentication ? initialWithAuthentication : empty) : access

const noNames: Array<string> = []

const requireEmpty = Effect.fnUntraced(function*(dataDir: string) {
  const fs = yield* FileSystem.FileSystem
  const names = yield* fs.readDirectory(dataDir).pipe(
    Effect.catchIf(({ reason }) => reason._tag === "NotFound", () => Effect.succeed(noNames)),
    Effect.mapError((error) => new BackupRefused({ message: `${dataDir} cannot be used: ${describeFileError(error)}` }))
  )
  if (names.includes(IncompleteRestoreMarker.name)) return
  if (names.includes(basename(SqliteConnection.pathIn(dataDir)))) {
    const message = `${dataDir} already contains a node's data and was not modified: start that node, or choose ` +
      "another directory."
    return yield* new BackupRefused({ message })
  }
  const found = names.find((name) => name !== "lost+found")
  if (found !== undefined) {
    const message = `${dataDir} is not empty: it contains ${found}. Nothing was modified; choose another directory.`
    return yield* new BackupRefused({ message })
  }
})

const newClusterId = Effect.gen(function*() {
  const random = yield* SecureRandom.SecureRandom
  return ClusterId.make(Hex.encode(yield* random.randomBytes(16)))
})

const storesIn = ({ dataDir, nodeId }: Options) =>
  SnapshotStoreFile.layer({ dataDir }).pipe(
    Layer.provideMerge(
      LogStoreSqlite.layer({ dataDir, nodeId, prepare: attempt(dataDir, () => IncompleteRestoreMarker.clear(dataDir)) })
    )
  )

/** Writes the snapshot and the log. Removes the restore marker last, while the data directory is still locked. */
const write = Effect.fnUntraced(function*(backup: Backup, clusterId: ClusterId, options: Options) {
  const { dataDir, forgetKeys, nodeId, raft } = options
  const log = yield* LogStore
  const snapshots = yield* SnapshotStore
  const { snapshot: { index, term }, table } = backup
  const access = accessAfterRestore(backup.access, forgetKeys)
  const members = [{ nodeId, raft, voter: true, storeId: log.recovered.storeId }]
  const position = { index, term, time: table.time }
  const snapshot = { ...position, configIndex: index, membership: { clusterId, members } }
  yield* snapshots.write(snapshot, blocksOf(table.snapshot(undefined, partsOf(access))))
  yield* log.write({ hardState: { term, votedFor: null }, reset: position, entries: [] })
  yield* attempt(dataDir, () => IncompleteRestoreMarker.unmark(dataDir))
})
