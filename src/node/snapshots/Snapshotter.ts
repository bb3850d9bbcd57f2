/**
 * Takes and verifies this node's own snapshots. Each node decides independently when to take a snapshot (§7). The main
 * loop chooses the log position, and a background fiber writes the file in small blocks.
 *
 * The latest snapshot is fully verified before it is used as a backup, and whenever a follower fails to load it. A
 * corrupt snapshot is replaced with a new snapshot of the in-memory state. That state is trustworthy because it was
 * built from the log.
 */
import { Effect, Queue, Stream } from "effect"
import { snapshotAt } from "../../raft/Compaction.ts"
import type { LogIndex } from "../../raft/Entry.ts"
import { Event } from "../../raft/Event.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { SnapshotStore, SnapshotStoreError, StoredSnapshot } from "../../storage/SnapshotStore.ts"
import type { Applier } from "../Applier.ts"
import type { Environment } from "../Environment.ts"
import type { Corruptions } from "../integrity/Corruptions.ts"
import type { LockStore } from "../LockStore.ts"
import { SnapshotRefused } from "../NodeErrors.ts"
import type { WriteQueue } from "../WriteQueue.ts"
import { blocksOf } from "./SnapshotStreams.ts"

/** A caller requests a snapshot of this node. */
export interface SnapshotRequested {
  readonly _tag: "SnapshotRequested"
  readonly callback: Callback
}

type Result = StoredSnapshot | SnapshotStoreError | SnapshotRefused

/** Receives the result of a snapshot request. Called exactly once. */
type Callback = (result: Result) => void

interface Dependencies {
  readonly applier: Pick<Applier, "bytes" | "index">
  readonly corruptions: Pick<Corruptions, "repair" | "resolve">
  readonly env: Environment
  readonly inbox: Queue.Enqueue<Event | SnapshotRequested>
  readonly lockStore: Pick<LockStore["Service"], "snapshot">
  readonly snapshotStore: SnapshotStore["Service"]
  readonly state: () => RaftState
  readonly writes: Pick<WriteQueue, "isInstalling">
}

interface Write {
  readonly index: LogIndex
  readonly callbacks: Array<Callback>
  /** Callers that must wait for the next snapshot, because this snapshot lacks entries applied before their call. */
  readonly lateCallbacks: Array<Callback>
  /** The total size of the log entries applied since the previous snapshot. */
  readonly logBytes: number
}

export class Snapshotter {
  readonly #deps: Dependencies
  #write: Write | null = null
  #verification: { readonly stored: StoredSnapshot; readonly callbacks: Array<Callback> } | null = null
  #lastVerified: { readonly stored: StoredSnapshot; readonly atMillis: number } | null = null
  /** The snapshot that was last found corrupt. */
  #corrupt: StoredSnapshot | null = null
  /** After a failed write, no snapshot is taken automatically before this monotonic time. */
  #retryAtMillis = 0
  /** The value of `applier.bytes` when the latest snapshot was started. */
  #coveredBytes = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Whether the log has grown enough, in bytes or in entries, to warrant a new snapshot. */
  get isLogOverThreshold(): boolean {
    const { applier, env: { config: { snapshots } }, snapshotStore } = this.#deps
    const latest = snapshotStore.latest()
    // A larger state is written less often, which keeps snapshot I/O proportional to log I/O.
    return applier.bytes - this.#coveredBytes >= Math.max(snapshots.bytesMin, latest?.bytes ?? 0) ||
      applier.index >= (latest?.snapshot.index ?? 0) + snapshots.entries
  }

  /**
   * Takes a snapshot if due. `isSending` postpones the snapshot, so that a follower can finish fetching the last one.
   */
  takeIfDue(isSending: boolean): Effect.Effect<void> {
    return this.#isDue(isSending) ? this.#startWrite([]) : Effect.void
  }

  /** Requests a snapshot through the inbox and waits for it. */
  take(): Effect.Effect<StoredSnapshot, SnapshotStoreError | SnapshotRefused> {
    return Effect.callback((resume) => {
      const callback: Callback = (result) => resume("_tag" in result ? Effect.fail(result) : Effect.succeed(result))
      const isEnqueued = Queue.offerUnsafe(this.#deps.inbox, { _tag: "SnapshotRequested", callback })
      if (!isEnqueued) callback(new SnapshotRefused({ message: "this node is overloaded; wait and retry" }))
    })
  }

  /** Replaces the latest snapshot, which is corrupt. The corrupt file stays until its replacement is durable. */
  rewrite(): Effect.Effect<StoredSnapshot, SnapshotStoreError | SnapshotRefused> {
    return Effect.suspend(() => {
      this.#corrupt = this.#deps.snapshotStore.latest()
      return this.take()
    })
  }

  /**
   * Handles `SnapshotRequested`. A snapshot must contain everything that was acknowledged before the request. A
   * snapshot that is already being written is therefore reused only if no entry has been applied since it began.
   */
  request(callback: Callback): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { applier, snapshotStore, state } = this.#deps
      if (this.#write !== null) {
        const { callbacks, index, lateCallbacks } = this.#write
        const waiting = index === applier.index ? callbacks : lateCallbacks
        waiting.push(callback)
        return Effect.void
      }
      const latest = snapshotStore.latest()
      if (latest?.snapshot.index === applier.index && latest !== this.#corrupt) return this.#verify(latest, [callback])
      if (applier.index > 0) return this.#startWrite([callback])
      return Effect.sync(() => callback(state().log.lastIndex > 0 ? commitIndexUnknown : nothingApplied))
    })
  }

  /**
   * Verifies a snapshot that a follower could not use. Does nothing if the snapshot was verified recently, since the
   * fault may then lie with the follower.
   */
  verifyIfSuspect(stored: StoredSnapshot): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { env, snapshotStore } = this.#deps
      const last = this.#lastVerified
      const isTrusted = last?.stored === stored && env.now() - last.atMillis < verifiedForMillis
      const isUnknown = !isTrusted && stored !== this.#corrupt
      return isUnknown && stored === snapshotStore.latest() ? this.#verify(stored, []) : Effect.void
    })
  }

  /** Called when a snapshot from the leader has been installed. */
  installed(): void {
    this.#coveredBytes = this.#deps.applier.bytes
    this.#deps.env.metrics.snapshotsInstalled++
  }

  #isDue(isSending: boolean): boolean {
    const { applier, env, snapshotStore, writes } = this.#deps
    // During an installation, the store does not have the received snapshot yet.
    if (this.#write !== null || writes.isInstalling || env.now() < this.#retryAtMillis) return false
    const latest = snapshotStore.latest()
    // The replacement of a corrupt snapshot could not be written.
    if (latest !== null && latest === this.#corrupt) return true
    const required = Math.min(env.config.snapshots.entries, entriesMin) * (isSending ? entriesFactorWhileSending : 1)
    return this.isLogOverThreshold && applier.index - (latest?.snapshot.index ?? 0) >= required
  }

  #startWrite(callbacks: Array<Callback>): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { applier, env, lockStore, snapshotStore, state } = this.#deps
      const write: Write = {
        index: applier.index,
        callbacks,
        lateCallbacks: [],
        logBytes: applier.bytes - this.#coveredBytes
      }
      this.#write = write
      this.#coveredBytes = applier.bytes
      const snapshot = snapshotAt(state(), applier.index)
      const reader = lockStore.snapshot()
      const written = snapshotStore.write(snapshot, blocksOf(reader)).pipe(
        Effect.ensuring(Effect.sync(() => reader.end())),
        Effect.flatMap((stored) => Effect.andThen(this.#reportWritten(stored), () => this.#endWrite(write, stored))),
        Effect.catch((error) => Effect.andThen(this.#reportFailed(write, error), () => this.#endWrite(write, error)))
      )
      return env.fibers.run("snapshot", written)
    })
  }

  #reportWritten({ bytes, snapshot }: StoredSnapshot): Effect.Effect<unknown> {
    this.#deps.env.metrics.snapshotsTaken++
    this.#deps.corruptions.resolve("snapshot")
    return Effect.logInfo("took a snapshot").pipe(
      Effect.annotateLogs({ index: snapshot.index, bytes }),
      Effect.andThen(Queue.offer(this.#deps.inbox, Event.SnapshotTaken({ snapshot })))
    )
  }

  /** Logs a failed snapshot write. The node keeps its whole log and retries later. */
  #reportFailed({ logBytes }: Write, { message }: SnapshotStoreError): Effect.Effect<void> {
    const { metrics, now } = this.#deps.env
    this.#retryAtMillis = now() + retryMillis
    this.#coveredBytes -= logBytes
    metrics.snapshotsFailed++
    return Effect.annotateLogs(Effect.logError("failed to write a snapshot; keeping the log"), { reason: message })
  }

  #endWrite({ callbacks, lateCallbacks }: Write, result: StoredSnapshot | SnapshotStoreError): Effect.Effect<void> {
    this.#write = null
    for (const callback of callbacks) callback(result)
    return this.#requestAgain(lateCallbacks)
  }

  #requestAgain(callbacks: ReadonlyArray<Callback>): Effect.Effect<void> {
    const enqueue = (callback: Callback) => Queue.offer(this.#deps.inbox, { _tag: "SnapshotRequested", callback })
    return Effect.forEach(callbacks, enqueue, { discard: true })
  }

  /** Verifies a snapshot. The callbacks receive that snapshot if it is intact, and otherwise its replacement. */
  #verify(stored: StoredSnapshot, callbacks: ReadonlyArray<Callback>): Effect.Effect<void> {
    const { corruptions, env, snapshotStore } = this.#deps
    const running = this.#verification
    this.#verification = { stored, callbacks: [...running?.callbacks ?? [], ...callbacks] }
    if (running?.stored === stored) return Effect.void
    const finish = (result: Result) =>
      Effect.sync(() => {
        for (const callback of this.#endVerification()) callback(result)
      })
    const replace = this.rewrite().pipe(Effect.tap(finish), Effect.tapError(finish))
    const verified = Effect.matchEffect(Stream.runForEach(snapshotStore.blocks, () => Effect.yieldNow), {
      onFailure: ({ message, reason }) =>
        reason === "corrupt" || reason === "io"
          ? Effect.ignore(corruptions.repair("snapshot", message, replace))
          : this.#requestAgain(this.#endVerification()),
      onSuccess: () => {
        this.#lastVerified = { stored, atMillis: env.now() }
        return finish(stored)
      }
    })
    return env.fibers.run("verify", verified)
  }

  /** Returns the callbacks that were waiting for the verification. */
  #endVerification(): ReadonlyArray<Callback> {
    const callbacks = this.#verification?.callbacks ?? []
    this.#verification = null
    return callbacks
  }
}

const nothingApplied = new SnapshotRefused({
  message: "this node has no state to snapshot yet: it has not joined its cluster, or the cluster has no leader"
})

/**
 * The error for a snapshot request on a node that has had no leader since it started. Without a leader, the node cannot
 * know how much of its log is committed.
 */
const commitIndexUnknown = new SnapshotRefused({
  message: "this node has had no leader since it started, so it does not know which log entries are " +
    "committed. If a majority is permanently lost, restore the latest backup"
})

/** The minimum number of new entries for a snapshot, however large the entries are. */
const entriesMin = 16
const entriesFactorWhileSending = 4
const retryMillis = 30_000
const verifiedForMillis = 60_000
