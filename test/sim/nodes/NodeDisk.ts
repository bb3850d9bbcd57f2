/**
 * The in-memory disk of one node, with its log and snapshots. It can be slow, full, failing or corrupt, and a crash
 * loses some or all unsynced data.
 */
import { Effect, Layer } from "effect"
import type { HardState } from "../../../src/raft/Action.ts"
import { type Entry, LogIndex } from "../../../src/raft/Entry.ts"
import { type NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as RaftLog from "../../../src/raft/RaftLog.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { Disk } from "../../../src/sim/World.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import { LogStore, LogStoreError, type Recovered } from "../../../src/storage/LogStore.ts"
import { PeerVersionStore } from "../../../src/storage/PeerVersionStore.ts"
import type { Scrub } from "../../../src/storage/Scrub.ts"
import { partName } from "../../../src/storage/snapshots/DiskSnapshotStore.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore, SnapshotStoreError } from "../../../src/storage/SnapshotStore.ts"

export interface DiskImage {
  readonly log: Recovered
  readonly snapshots: ReadonlyMap<string, Uint8Array>
}

export class NodeDisk implements Disk {
  readonly #logDisk = LogStoreMemory.makeDisk()
  readonly #snapshots = SnapshotStoreMemory.makeDisk()
  readonly #versions = PeerVersionStore.layerMemory()
  readonly #nodeId: NodeId
  readonly #rng: Rng
  readonly #syncMillisMax: number
  /** How long the next write stalls. */
  #stallMillis = 0
  #isFull = false
  /** The number of operations until the disk fails once. Negative if no failure is scheduled. */
  #operationsLeft = -1
  #hasPower = true
  isPerfect = false
  /** The time that is added to every sync of the log. */
  logSyncMillis = 0
  stalledWrites = 0
  rejectedWrites = 0
  /** Whether some data is corrupt, which the node must detect when it starts. */
  isCorrupt = false
  /** The snapshot file that became corrupt while its node was running. */
  #rottenFile: unknown
  #restoreFile = () => {}
  /** The action for a step of the next repair. The steps are counted once a scrub has found corruption. */
  #repairFault: { stepsLeft: number; isCounting: boolean; readonly action: Effect.Effect<void> } | null = null
  #wipes = 0
  /** The cached result of the last log read. */
  #read: { readonly entries: ReadonlyArray<Entry>; readonly log: RaftLog.RaftLog } | undefined
  #isWriting = false
  /** Runs when the node starts writing its own snapshot, and returns how long the disk then stalls. */
  beginsSnapshot: Effect.Effect<number> = Effect.succeed(0)

  constructor(nodeId: NodeId, rng: Rng, syncMillisMax: number) {
    this.#nodeId = nodeId
    this.#rng = rng
    this.#syncMillisMax = syncMillisMax
    this.#makeEmpty()
    this.#logDisk.beforeWrite = Effect.suspend(() => {
      if (!this.#isFull) return Effect.void
      this.rejectedWrites += 1
      return Effect.fail(this.#error("full"))
    })
    this.#logDisk.sync = Effect.suspend(() =>
      this.#shouldFail() ? Effect.fail(this.#error("io")) : this.#wait(this.logSyncMillis)
    )
    this.#logDisk.kept = Effect.suspend(() => this.#wait())
    this.#snapshots.trouble = Effect.suspend(() => this.#beforeSnapshot())
  }

  /** The disk's store ID. A corrupt disk counts as lost, so it reports a different ID. */
  get storeId(): StoreId {
    const { storeId } = this.#logDisk.contents!
    return this.isCorrupt ? StoreId.make(`what was ${storeId}`) : storeId
  }

  get hardState(): HardState {
    return this.#logDisk.contents!.hardState
  }

  get log(): RaftLog.RaftLog {
    const { entries, start } = this.#logDisk.contents!
    if (this.#read?.entries !== entries) this.#read = { entries, log: RaftLog.fromEntries(entries, start) }
    return this.#read.log
  }

  get stored(): Disk["stored"] {
    const newest = Math.max(0, ...[...this.#snapshots.files.keys()].map(indexOf))
    return newest === 0 ? null : { snapshot: { index: LogIndex.make(newest) } }
  }

  get image(): DiskImage {
    const files = [...this.#snapshots.files].map(([name, { bytes, length }]) => [name, bytes.slice(0, length)] as const)
    return { log: this.#logDisk.contents!, snapshots: new Map(files) }
  }

  get logLayer(): Layer.Layer<LogStore, LogStoreError> {
    const watched = Effect.map(LogStore, (store) =>
      LogStore.of({
        ...store,
        scrub: this.#watched(store.scrub),
        write: (batch) => batch.isRewrite ? this.#checkRewrite(store.write(batch)) : store.write(batch)
      }))
    const layer = LogStoreMemory.layer({ nodeId: this.#nodeId, disk: this.#logDisk })
    return Layer.provide(Layer.effect(LogStore, watched), layer)
  }

  /** The snapshots, and the record of peer versions. */
  get snapshotLayer() {
    const watched = Effect.map(SnapshotStore, (store) => ({ ...store, scrub: this.#watched(store.scrub) }))
    const layer = Layer.provide(Layer.effect(SnapshotStore, watched), SnapshotStoreMemory.layer(this.#snapshots))
    return Layer.merge(layer, this.#versions)
  }

  /** Whether a power failure could leave corrupt data that a running node has not repaired yet. */
  get isRotten(): boolean {
    const { files, syncedFiles } = this.#snapshots
    const hasRottenFile = [files, syncedFiles].some((names) => this.#isRottenIn(names))
    return !this.isCorrupt && (this.#logDisk.isCorrupt || hasRottenFile)
  }

  /** Corrupts the disk while its node is running. */
  rot(store: "log" | "snapshot"): void {
    const file = this.#newestSnapshot()!
    if (store === "log") this.#logDisk.isCorrupt = true
    else {
      const intact = file.bytes.slice()
      this.#restoreFile = () => file.bytes.set(intact)
      this.#rottenFile = file
      flipBit(file.bytes, this.#rng.between(0, file.length - 1), this.#rng)
    }
  }

  /** Undoes the corruption of a running node, as if only its reads had been faulty. */
  undoRot(): void {
    this.#logDisk.isCorrupt = false
    this.#restoreFile()
    this.#rottenFile = undefined
  }

  /** Runs the action before this disk operation of the next repair, counted from 0. */
  duringRepair(step: number, action: Effect.Effect<void>): void {
    this.#repairFault = { stepsLeft: step, isCounting: false, action }
  }

  /** Stalls the next write. */
  stall(millis: number): void {
    this.#stallMillis = millis
  }

  fill(isFull: boolean): void {
    this.#isFull = isFull
  }

  /** Makes the disk, and therefore its node, fail after this many more operations. */
  breakAfter(operations: number): void {
    this.#operationsLeft = operations
  }

  /** Fails all operations in flight. */
  cutPower(): void {
    this.#hasPower = false
  }

  /**
   * Simulates the death of the process while the machine keeps running. Unsynced data remains visible, but may still be
   * lost later.
   */
  kill(): void {
    this.isCorrupt ||= this.#logDisk.isCorrupt || this.#isRottenIn(this.#snapshots.files)
    this.#repairFault = null
    this.#operationsLeft = -1
    this.#stallMillis = 0
    this.#isFull = false
    this.#hasPower = true
  }

  /**
   * Simulates a power failure. Each file keeps only part of its unsynced data, and the directory may revert to older
   * names.
   */
  crash(): void {
    const { files, syncedFiles } = this.#snapshots
    // A directory is journaled, so its entries reflect one moment since the last sync.
    const after = new Map(this.#rng.chance(0.5) ? files : syncedFiles)
    for (const file of after.values()) {
      file.length = this.#rng.between(Math.min(file.syncedLength, file.length), file.length)
      file.syncedLength = file.length
    }
    this.#snapshots.files = after
    this.#snapshots.syncedFiles = new Map(after)
    this.kill()
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.crash()
    this.#wipes += 1
    this.isCorrupt = false
    this.#logDisk.isCorrupt = false
    this.#makeEmpty()
  }

  /** Corrupts the disk while its node is down, with a bit flip or a misdirected write. */
  corrupt(): void {
    this.isCorrupt = true
    const newest = this.#newestSnapshot()
    const kind = newest === undefined || newest.length === 0 ? "log" : this.#rng.pick(["log", "log", "bit", "stray"])
    if (kind === "log") this.#logDisk.isCorrupt = true
    if (kind === "bit") flipBit(newest!.bytes, this.#rng.between(0, newest!.length - 1), this.#rng)
    if (kind === "stray") misdirectWrite(newest!.bytes.subarray(0, newest!.length), this.#rng)
  }

  #newestSnapshot(files = this.#snapshots.files) {
    const [newest] = [...files.keys()].toSorted((a, b) => indexOf(b) - indexOf(a))
    return newest !== undefined && indexOf(newest) >= 0 ? files.get(newest) : undefined
  }

  #isRottenIn(files: SnapshotStoreMemory.MemoryDisk["files"]): boolean {
    return this.#rottenFile !== undefined && this.#newestSnapshot(files) === this.#rottenFile
  }

  #watched(scrub: Scrub): Scrub {
    return (pause) =>
      Effect.tap(scrub(pause), ({ corruption }) =>
        Effect.sync(() => {
          if (corruption !== null && this.#repairFault !== null) this.#repairFault.isCounting = true
        }))
  }

  #checkRewrite(rewrite: Effect.Effect<void, LogStoreError>): Effect.Effect<void, LogStoreError> {
    const { boots, peers, storeId } = this.#logDisk.contents!
    return Effect.map(rewrite, () => {
      const now = this.#logDisk.contents!
      const hasMarks = [...peers].every(([peer, { matchIndex }]) =>
        (now.peers.get(peer)?.matchIndex ?? -1) >= matchIndex
      )
      if (now.storeId !== storeId || now.boots < boots || !hasMarks) throw new Error("the rewrite of the log lost data")
    })
  }

  #makeEmpty(): void {
    const storeId = StoreId.make(`store-${this.#wipes}-of-${this.#nodeId}`)
    this.#logDisk.contents = LogStoreMemory.emptyContents(this.#nodeId, storeId)
    this.#snapshots.files = new Map()
    this.#snapshots.syncedFiles = new Map()
  }

  restore(): void {
    this.isPerfect = true
    this.#operationsLeft = -1
    this.#isFull = false
  }

  #error(reason: "full" | "io"): LogStoreError {
    return new LogStoreError({ reason, message: `the disk of ${this.#nodeId} has failed` })
  }

  #beforeSnapshot(): Effect.Effect<void, SnapshotStoreError> {
    const message = `the disk of ${this.#nodeId} has failed`
    if (this.#shouldFail()) return Effect.fail(new SnapshotStoreError({ reason: "io", message }))
    if (this.#isFull) return Effect.fail(new SnapshotStoreError({ reason: "full", message }))
    const wasWriting = this.#isWriting
    this.#isWriting = this.#snapshots.files.has(partName)
    if (!this.#isWriting || wasWriting) return this.#wait()
    return Effect.flatMap(this.beginsSnapshot, (millis) => Effect.andThen(this.#wait(), Effect.sleep(millis)))
  }

  #shouldFail(): boolean {
    if (!this.#hasPower) return true
    if (this.#operationsLeft < 0) return false
    this.#operationsLeft -= 1
    return this.#operationsLeft < 0
  }

  #wait(addedMillis = 0): Effect.Effect<void> {
    if (this.#stallMillis > 0) this.stalledWrites += 1
    const millis = addedMillis + this.#stallMillis +
      (this.isPerfect ? 0 : Math.floor(this.#rng.next() * this.#syncMillisMax))
    this.#stallMillis = 0
    const fault = this.#repairFault
    if (fault?.isCounting && fault.stepsLeft-- === 0) return Effect.andThen(fault.action, Effect.sleep(millis + 1))
    return millis > 0 ? Effect.sleep(millis) : Effect.void
  }
}

const indexOf = (name: string): number => Number(/^(\d+)-.*\.snapshot$/.exec(name)?.[1] ?? -1)

const flipBit = (bytes: Uint8Array, at: number, rng: Rng): void => {
  bytes[at]! ^= 1 << rng.between(0, 7)
}

/** A misdirected write: copies some bytes over others. If they happen to be equal, flips a bit instead. */
const misdirectWrite = (bytes: Uint8Array, rng: Rng): void => {
  const length = Math.min(32, bytes.length)
  const [from, to] = [rng.between(0, bytes.length - length), rng.between(0, bytes.length - length)]
  const before = bytes.slice(to, to + length)
  bytes.copyWithin(to, from, from + length)
  if (before.every((byte, at) => byte === bytes[to + at])) flipBit(bytes, to, rng)
}
