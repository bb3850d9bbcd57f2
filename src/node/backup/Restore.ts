/**
 * Creates the data directory for the first node of a new cluster from a backup. Other nodes then join that node.
 *
 * The new cluster has its own cluster ID and store ID, and all sessions have ended. A restore never replaces data:
 * see `RestoreTarget.ts`. A node refuses to start on the leftovers of an interrupted restore.
 */
import { Clock, Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { Hex } from "effect/encoding"
import { empty, initialWithAuthentication } from "../../access/AccessState.ts"
import { AccessTable } from "../../access/AccessTable.ts"
import { withRestoreRecord } from "../../access/RestoreRecord.ts"
import type { AfterRestore } from "../../lock/StateAfterRestore.ts"
import { ClusterId, type NodeId } from "../../raft/Membership.ts"
import * as IncompleteRestoreMarker from "../../storage/log/IncompleteRestoreMarker.ts"
import { attempt } from "../../storage/log/LogErrors.ts"
import * as LogStoreSqlite from "../../storage/log/LogStoreSqlite.ts"
import { LogStore } from "../../storage/LogStore.ts"
import * as SnapshotStoreFile from "../../storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore } from "../../storage/SnapshotStore.ts"
import * as StoreOrigin from "../../storage/StoreOrigin.ts"
import * as SuccessionMarkers from "../../storage/SuccessionMarkers.ts"
import { partsOf } from "../LockStore.ts"
import { blocksOf } from "../snapshots/SnapshotStreams.ts"
import * as RestoreConfirmation from "../succession/RestoreConfirmation.ts"
import { successorIdOf } from "../succession/SuccessorId.ts"
import type { Backup } from "./Backup.ts"
import * as MemberAddresses from "./MemberAddresses.ts"
import { restoredCounter } from "./RestoredCounter.ts"
import * as RestoreTarget from "./RestoreTarget.ts"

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
  /** The cluster that the new one supersedes, or null if the node is not at the address of one of its members. */
  readonly replaces: ClusterId | null
  /** Whether the restored cluster requires authentication. Inherited from the backup. */
  readonly isClosed: boolean
  /** Whether `tokensAbove` has determined the token counter. */
  readonly isAheadOfClock: boolean
}

export const restore = Effect.fnUntraced(function*(backup: Backup, options: Options) {
  const { dataDir, grantNow, tokensAbove } = options
  const old = backup.snapshot.membership
  const clockMicros = Number((yield* Clock.currentTimeNanos) / 1000n)
  const counter = yield* restoredCounter(clockMicros, backup.table.highWaterMarks(), tokensAbove)
  const facts = backup.table.afterRestore({ time: 0, tokensAbove: counter, grantNow })
  const replaces = (yield* MemberAddresses.includes(old.members, options.raft)) ? old.clusterId : null
  const clusterId = yield* newClusterId(replaces)
  const mark = attempt(dataDir, () => IncompleteRestoreMarker.mark(dataDir))
  yield* Effect.scoped(Effect.andThen(RestoreTarget.reserve(dataDir), mark))
  yield* Effect.provide(write(backup, { clusterId, replaces }, options), storesIn(options))
  const isClosed = backup.access.requiresAuthentication
  return { ...facts, clusterId, replaces, isClosed, isAheadOfClock: counter > clockMicros } satisfies Restored
})

export const accessAfterRestore = (access: AccessTable, forgetKeys: boolean): AccessTable =>
  forgetKeys ? new AccessTable(access.requiresAuthentication ? initialWithAuthentication : empty) : access

const newClusterId = Effect.fnUntraced(function*(replaced: ClusterId | null) {
  const randomId = Hex.encode(yield* (yield* SecureRandom.SecureRandom).randomBytes(16))
  return replaced === null ? ClusterId.make(randomId) : successorIdOf(randomId, replaced)
})

const storesIn = ({ dataDir, nodeId }: Options) =>
  SnapshotStoreFile.layer({ dataDir }).pipe(
    Layer.provideMerge(
      LogStoreSqlite.layer({ dataDir, nodeId, prepare: attempt(dataDir, () => IncompleteRestoreMarker.clear(dataDir)) })
    )
  )

/** Writes the snapshot and the log. Removes the restore marker last, while the data directory is still locked. */
const write = Effect.fnUntraced(function*(
  backup: Backup,
  { clusterId, replaces }: Pick<Restored, "clusterId" | "replaces">,
  options: Options
) {
  const { dataDir, forgetKeys, nodeId, raft } = options
  const log = yield* LogStore
  const snapshots = yield* SnapshotStore
  const { snapshot: { index, membership: old, term }, table } = backup
  const source = `entry ${index} of cluster ${old.clusterId}, with ${forgetKeys ? "no" : "its"} keys`
  const { state } = accessAfterRestore(backup.access, forgetKeys)
  const access = new AccessTable(withRestoreRecord(state, yield* Clock.currentTimeMillis, source))
  const members = [{ nodeId, raft, voter: true, storeId: log.recovered.storeId }]
  const position = { index, term, time: table.time }
  const snapshot = { ...position, configIndex: index, membership: { clusterId, members } }
  yield* snapshots.write(snapshot, blocksOf(table.snapshot(undefined, partsOf(access))))
  yield* log.write({ hardState: { term, votedFor: null }, reset: position, entries: [] })
  yield* StoreOrigin.record(dataDir)
  // An interrupted restore at another address may have left the marker.
  yield* replaces === null
    ? SuccessionMarkers.remove(dataDir, SuccessionMarkers.unconfirmed)
    : RestoreConfirmation.request(dataDir, old)
  yield* attempt(dataDir, () => IncompleteRestoreMarker.unmark(dataDir))
})
