/**
 * The disk of one node, in memory: its log and its snapshots, with everything that goes wrong on real disks. For a
 * while it is slow, full or broken, and a crash loses all or a part of what was not synced.
 */
import { Effect, Layer } from "effect"
import { type LogStore, LogStoreError } from "../../../src/node/LogStore.ts"
import * as LogStoreMemory from "../../../src/node/logstore/LogStoreMemory.ts"
import { SnapshotStoreError } from "../../../src/node/SnapshotStore.ts"
import { partName } from "../../../src/node/snapshotstore/DiskSnapshotStore.ts"
import * as SnapshotStoreMemory from "../../../src/node/snapshotstore/SnapshotStoreMemory.ts"
import type { HardState } from "../../../src/raft/Action.ts"
import { type Entry, LogIndex } from "../../../src/raft/Entry.ts"
import { type NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as RaftLog from "../../../src/raft/RaftLog.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { Disk } from "../../../src/sim/World.ts"

export class NodeDisk implements Disk {
  readonly #logDisk = LogStoreMemory.makeDisk()
  readonly #snapshots = SnapshotStoreMemory.makeDisk()
  readonly #nodeId: NodeId
  readonly #rng: Rng
  readonly #syncMillisMax: number
  /** How long the next write hangs. */
  #stuckMillis = 0
  #isFull = false
  /** The disk breaks once, after so many operations; never while this is negative. */
  #operationsLeft = -1
  #hasPower = true
  isPerfect = false
  /** Some of its data cannot be read back. The node must notice that when it starts. */
  isDamaged = false
  #isLogDamaged = false
  #wipes = 0
  /** The log as it was read last. */
  #read: { readonly entries: ReadonlyArray<Entry>; readonly log: RaftLog.RaftLog } | undefined
  #isWriting = false
  /** Called when the node begins to write a snapshot of its own. Returns for how long the disk hangs then. */
  beginsSnapshot: Effect.Effect<number> = Effect.succeed(0)

  constructor(nodeId: NodeId, rng: Rng, syncMillisMax: number) {
    this.#nodeId = nodeId
    this.#rng = rng
    this.#syncMillisMax = syncMillisMax
    this.#makeEmpty()
    this.#logDisk.room = Effect.suspend(() => this.#isFull ? Effect.fail(this.#trouble("full")) : Effect.void)
    this.#logDisk.sync = Effect.suspend(() => this.#breaks() ? Effect.fail(this.#trouble("io")) : this.#wait())
    this.#logDisk.kept = Effect.suspend(() => this.#wait())
    this.#snapshots.trouble = Effect.suspend(() => this.#beforeSnapshot())
  }

  /** A damaged disk counts as lost. */
  get storeId(): StoreId {
    const { storeId } = this.#logDisk.contents!
    return this.isDamaged ? StoreId.make(`what was ${storeId}`) : storeId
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

  /**
   * Every log store promises to notice a damaged log. This one has no bytes to damage, so it fails in that store's
   * place.
   */
  get logLayer(): Layer.Layer<LogStore, LogStoreError> {
    const corrupt = new LogStoreError({ reason: "corrupt", message: `the log of ${this.#nodeId} is damaged` })
    return this.#isLogDamaged
      ? Layer.effectContext(Effect.fail(corrupt))
      : LogStoreMemory.layer({ nodeId: this.#nodeId, disk: this.#logDisk })
  }

  get snapshotLayer() {
    return SnapshotStoreMemory.layer(this.#snapshots)
  }

  /** The next write hangs for so long. */
  stick(millis: number): void {
    this.#stuckMillis = millis
  }

  fill(isFull: boolean): void {
    this.#isFull = isFull
  }

  /** After so many more operations the disk fails, and its node with it. */
  breakAfter(operations: number): void {
    this.#operationsLeft = operations
  }

  /** No operation that is under way gets any further. */
  cutPower(): void {
    this.#hasPower = false
  }

  /**
   * The node's process has ended, and its machine goes on. What was written is still there, and what was not synced
   * may still be lost later.
   */
  kill(): void {
    this.#operationsLeft = -1
    this.#stuckMillis = 0
    this.#isFull = false
    this.#hasPower = true
  }

  /**
   * The power has failed. Each file keeps only a part of what was not synced, and the directory may have older names.
   */
  crash(): void {
    const { files, syncedFiles } = this.#snapshots
    // A directory is a journal: its names are those of one moment since the last sync.
    const after = new Map(this.#rng.chance(0.5) ? files : syncedFiles)
    for (const file of after.values()) {
      file.length = this.#rng.between(Math.min(file.syncedLength, file.length), file.length)
      file.syncedLength = file.length
    }
    this.#snapshots.files = after
    this.#snapshots.syncedFiles = new Map(after)
    this.kill()
  }

  /** Replaces the disk by an empty one. */
  wipe(): void {
    this.crash()
    this.#wipes += 1
    this.isDamaged = false
    this.#isLogDamaged = false
    this.#makeEmpty()
  }

  /** While its node is down, a bit flips, or it turns out that a write went to the wrong place. */
  damage(): void {
    this.isDamaged = true
    const newest = this.#newestSnapshot()
    const kind = newest === undefined || newest.length === 0 ? "log" : this.#rng.pick(["log", "log", "bit", "stray"])
    if (kind === "log") this.#isLogDamaged = true
    if (kind === "bit") turnBit(newest!.bytes, this.#rng.between(0, newest!.length - 1), this.#rng)
    if (kind === "stray") stray(newest!.bytes.subarray(0, newest!.length), this.#rng)
  }

  #newestSnapshot() {
    const [newest] = [...this.#snapshots.files.keys()].toSorted((a, b) => indexOf(b) - indexOf(a))
    return newest !== undefined && indexOf(newest) >= 0 ? this.#snapshots.files.get(newest) : undefined
  }

  #makeEmpty(): void {
    const storeId = StoreId.make(`store-${this.#wipes}-of-${this.#nodeId}`)
    this.#logDisk.contents = LogStoreMemory.emptyContents(this.#nodeId, storeId)
    this.#snapshots.files = new Map()
    this.#snapshots.syncedFiles = new Map()
  }

  mend(): void {
    this.isPerfect = true
    this.#operationsLeft = -1
    this.#isFull = false
  }

  #trouble(reason: "full" | "io"): LogStoreError {
    return new LogStoreError({ reason, message: `the disk of ${this.#nodeId} is in trouble` })
  }

  #beforeSnapshot(): Effect.Effect<void, SnapshotStoreError> {
    const message = `the disk of ${this.#nodeId} is in trouble`
    if (this.#breaks()) return Effect.fail(new SnapshotStoreError({ reason: "io", message }))
    if (this.#isFull) return Effect.fail(new SnapshotStoreError({ reason: "full", message }))
    const wasWriting = this.#isWriting
    this.#isWriting = this.#snapshots.files.has(partName)
    if (!this.#isWriting || wasWriting) return this.#wait()
    return Effect.flatMap(this.beginsSnapshot, (millis) => Effect.andThen(this.#wait(), Effect.sleep(millis)))
  }

  #breaks(): boolean {
    if (!this.#hasPower) return true
    if (this.#operationsLeft < 0) return false
    this.#operationsLeft -= 1
    return this.#operationsLeft < 0
  }

  #wait(): Effect.Effect<void> {
    const millis = this.#stuckMillis + (this.isPerfect ? 0 : Math.floor(this.#rng.next() * this.#syncMillisMax))
    this.#stuckMillis = 0
    return millis > 0 ? Effect.sleep(millis) : Effect.void
  }
}

const indexOf = (name: string): number => Number(/^(\d+)-.*\.snapshot$/.exec(name)?.[1] ?? -1)

const turnBit = (bytes: Uint8Array, at: number, rng: Rng): void => {
  bytes[at]! ^= 1 << rng.between(0, 7)
}

/** Copies some bytes to a place where others belong. If they are equal by chance, one of them is changed. */
const stray = (bytes: Uint8Array, rng: Rng): void => {
  const length = Math.min(32, bytes.length)
  const [from, to] = [rng.between(0, bytes.length - length), rng.between(0, bytes.length - length)]
  const before = bytes.slice(to, to + length)
  bytes.copyWithin(to, from, from + length)
  if (before.every((byte, at) => byte === bytes[to + at])) turnBit(bytes, to, rng)
}
