/**
 * Builds a backup from the data directory of a stopped node. Opening a store modifies it, so the export uses a copy.
 *
 * A node does not store its commit index. The backup therefore includes every entry of the log, since any of them may
 * have been acknowledged. An entry that never committed may have ended a session whose client still relies on it, so a
 * restore of this backup waits for the longest TTL in the snapshot or in any entry. Even a session whose end is
 * committed counts, because this node may have been behind, and its client may have opened another. Minimum holds do
 * not count, because they survive a restore.
 */
import { Effect, Layer } from "effect"
import { constants, cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { describeError } from "../../config/FileErrors.ts"
import { ttlsOf } from "../../lock/LockCommand.ts"
import type { Entry } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import * as DataDirectory from "../../storage/log/DataDirectory.ts"
import * as LogStoreSqlite from "../../storage/log/LogStoreSqlite.ts"
import { isStoreFile } from "../../storage/log/MoveDataAside.ts"
import * as SqliteConnection from "../../storage/log/SqliteConnection.ts"
import { LogStore, type Recovered } from "../../storage/LogStore.ts"
import * as SnapshotStoreFile from "../../storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore } from "../../storage/SnapshotStore.ts"
import * as Codec from "../codec/Codec.ts"
import { LockStore } from "../LockStore.ts"
import { blocksOf, bytesOf } from "../snapshots/SnapshotStreams.ts"
import * as StartupRecovery from "../snapshots/StartupRecovery.ts"
import { BackupRefused } from "./Backup.ts"

export interface Exported {
  readonly nodeId: NodeId
  /** The entries of the backup that may never have been committed; null if all are known to be committed. */
  readonly unconfirmed: Unconfirmed | null
}

export interface Unconfirmed {
  readonly fromIndex: number
  readonly toIndex: number
  /** How many commands of each kind these entries contain, such as `Release`. */
  readonly commands: Readonly<Record<string, number>>
}

/** Returns the contents of the backup, which are readable until the scope closes. The copy is made below `workDir`. */
export const fromDataDirectory = Effect.fnUntraced(function*(dataDir: string, workDir: string) {
  if (!existsSync(SqliteConnection.pathIn(dataDir))) {
    return yield* new BackupRefused({ message: `${dataDir} is not a data directory: it has no log. Check the path.` })
  }
  const copy = yield* copyOf(dataDir, workDir)
  const stores = Layer.provideMerge(
    SnapshotStoreFile.layer({ dataDir: copy }),
    LogStoreSqlite.layer({ dataDir: copy, nodeId: null })
  )
  return yield* Layer.build(Layer.merge(stores, LockStore.layer)).pipe(
    Effect.flatMap((context) => Effect.provideContext(replay(dataDir), context)),
    Effect.mapError((error) => new BackupRefused({ message: messageOf(error).replaceAll(copy, dataDir) }))
  )
})

/** Whether the log of a stopped node is intact, and has never had an entry. */
export const hasEmptyLog = Effect.fnUntraced(function*(dataDir: string) {
  const store = LogStoreSqlite.layer({ dataDir: yield* copyOf(dataDir, tmpdir()), nodeId: null })
  return yield* Effect.match(Effect.provide(LogStore, store), {
    onFailure: () => false,
    onSuccess: ({ recovered: { entries, start } }) => start.index === 0 && entries.length === 0
  })
}, Effect.scoped)

/** Copies the stores to a directory that lasts until the scope closes. */
const copyOf = Effect.fnUntraced(function*(dataDir: string, workDir: string) {
  const copy = yield* Effect.acquireRelease(
    orRefused(`cannot write to ${workDir}`, () => mkdtempSync(join(workDir, ".holdfast-export-"))),
    (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
  )
  yield* Effect.scoped(Effect.andThen(DataDirectory.acquireToRead(dataDir), copyStores(dataDir, copy)))
  return copy
})

/** The stores advise a corrupt node to rejoin, which is impossible when a backup is needed most. */
const messageOf = ({ message, problem }: { readonly message: string; readonly problem?: string | undefined }): string =>
  problem === undefined ? message : `${problem}. Use another node's directory, or an earlier backup.`

const copyStores = (dataDir: string, to: string) =>
  orRefused(`cannot copy ${dataDir}`, () => {
    const options = { recursive: true, dereference: true, mode: constants.COPYFILE_FICLONE }
    for (const name of readdirSync(dataDir).filter(isStoreFile)) cpSync(join(dataDir, name), join(to, name), options)
  })

const orRefused = <A>(what: string, run: () => A): Effect.Effect<A, BackupRefused> =>
  Effect.try({
    try: run,
    catch: (thrown) => new BackupRefused({ message: `${what}: ${describeError(thrown as Error)}` })
  })

const replay = Effect.fnUntraced(function*(dataDir: string) {
  const [lockStore, snapshots, { recovered }] = [yield* LockStore, yield* SnapshotStore, yield* LogStore]
  if (snapshots.divergence.recovered !== null) {
    return yield* new BackupRefused({ message: `The state in ${dataDir} has diverged. Use another node's directory.` })
  }
  const { entries, snapshot } = yield* StartupRecovery.restore
  const newer = entries.filter(({ index }) => index > (snapshot?.index ?? 0))
  const last = snapshotAfter(snapshot, newer)
  if (last === null) {
    return yield* new BackupRefused({ message: `The log in ${dataDir} is empty. Use another node's directory.` })
  }
  const batches = entries.map(batchOf)
  const ttls = batches.flatMap(({ commands }) => commands.flatMap(ttlsOf)).filter(Number.isFinite)
  const longestTtl = ttls.reduce((a, b) => Math.max(a, b), lockStore.table().longestTtl())
  for (const entry of newer) lockStore.apply(entry)
  lockStore.delayGrants(longestTtl)
  const stored = yield* snapshots.write(last, blocksOf(lockStore.snapshot()))
  const committedIndex = Math.max(snapshot?.index ?? 0, knownCommitIndex(recovered, last))
  const exported: Exported = {
    nodeId: recovered.nodeId,
    unconfirmed: summarize(batches.filter(({ index }) => index > committedIndex))
  }
  return { ...exported, contents: bytesOf(snapshots, stored) }
})

/** The metadata of a snapshot that also contains the newer entries; null if there is no state at all. */
const snapshotAfter = (snapshot: Snapshot | null, newer: ReadonlyArray<Entry>): Snapshot | null => {
  const configs = newer.flatMap(({ index, payload }) =>
    payload._tag === "Config" ? { configIndex: index, membership: payload.membership } : []
  )
  const [config, last] = [configs.at(-1) ?? snapshot, newer.at(-1) ?? snapshot]
  if (config === null || last === null) return null
  const { index, term, time } = last
  return { index, term, time, configIndex: config.configIndex, membership: config.membership }
}

/** The store's own high-water mark covers only committed entries. A sole voter commits whatever it has stored. */
const knownCommitIndex = ({ peers, storeId }: Recovered, { index, membership }: Snapshot): number => {
  const isSoleVoter = membership.members.every((member) => member.voter === (member.storeId === storeId))
  return isSoleVoter ? index : peers.get(storeId)?.matchIndex ?? 0
}

type Batch = Pick<Entry, "index"> & Pick<Codec.Batch, "access" | "commands">

const batchOf = ({ index, payload }: Entry): Batch =>
  payload._tag === "Command" ? { ...Codec.batch.decode(payload.bytes), index } : { index, commands: [] }

const summarize = (batches: ReadonlyArray<Batch>): Unconfirmed | null => {
  if (batches.length === 0) return null
  const commands: Record<string, number> = {}
  for (const { access = [], commands: locks } of batches) {
    for (const { _tag } of [...locks, ...access]) if (_tag !== "Tick") commands[_tag] = (commands[_tag] ?? 0) + 1
  }
  return { fromIndex: batches[0]!.index, toIndex: batches.at(-1)!.index, commands }
}
