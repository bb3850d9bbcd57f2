/**
 * The follower's side of a snapshot transfer (figure 13). It fetches the chunks into a temporary file, verifies the
 * file, and loads it alongside the current state. Only then does the core see the snapshot; until that point nothing on
 * this node changes. After a disconnect or a crash, the next offer of the same file resumes from the bytes on disk.
 *
 * A diverged node fetches its repair in the same way, from any node of the majority.
 */
import { Effect, Queue, Schedule, Stream } from "effect"
import { Event } from "../../raft/Event.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { RaftMessage } from "../../raft/RaftMessage.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import {
  type IncomingSnapshot,
  type SnapshotStore,
  SnapshotStoreError,
  type StoredSnapshot
} from "../../storage/SnapshotStore.ts"
import type { PeerMessageOf } from "../../transport/PeerMessage.ts"
import type { Environment } from "../Environment.ts"
import type { LockStore, SnapshotLoader } from "../LockStore.ts"
import type { Outbox } from "../peers/Outbox.ts"
import { type Chunk, download, makeChunkQueue } from "./SnapshotDownload.ts"

/** An offered snapshot is complete and ready to install. */
export interface SnapshotFetched {
  readonly _tag: "SnapshotFetched"
  readonly fetched: Fetched
}

interface Transfer {
  readonly from: NodeId
  readonly stored: StoredSnapshot
  /** The event for the core, for the latest offer. The same node may offer the same file in a later term. */
  event: Event
  /** Called once the snapshot has durably replaced this node's state. */
  readonly onInstalled?: () => void
  readonly chunks: Queue.Queue<Chunk>
}

interface Fetched {
  readonly transfer: Transfer
  readonly file: IncomingSnapshot
  readonly loaded: SnapshotLoader
}

interface Dependencies {
  readonly env: Pick<Environment, "fibers" | "now">
  readonly inbox: Queue.Enqueue<SnapshotFetched>
  readonly lockStore: Pick<LockStore["Service"], "restoring">
  readonly outbox: Pick<Outbox, "links">
  readonly snapshotStore: Pick<SnapshotStore["Service"], "receive">
}

export class SnapshotFetcher {
  readonly #deps: Dependencies
  /** The snapshot that is being fetched, or has been fetched and not yet installed. */
  #transfer: Transfer | null = null
  /** The fetched snapshot that is about to be installed, unless the Raft core declines it. */
  #accepted: Fetched | null = null
  #isInstalled = false

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  get isBusy(): boolean {
    return this.#transfer !== null || this.#accepted !== null
  }

  /**
   * Handles a snapshot offer. An offer of the same file continues the transfer, and an offer of another file restarts
   * it. Offers are ignored during an installation, because a new transfer would delete the file.
   */
  receiveOffer(state: RaftState, from: NodeId, offer: PeerMessageOf<"SnapshotOffer">): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { bytes, checksum, round, snapshot, term } = offer
      // If this node already has the entries, the leader learns that from its next response.
      if (term < state.term || snapshot.index <= state.commitIndex) return
      const message = RaftMessage.cases.InstallSnapshot.make({ term, round, snapshot })
      const event = Event.Received({ from, message })
      if (this.#transfer?.from === from && this.#transfer.stored.checksum === checksum) {
        this.#transfer.event = event
        return
      }
      if (this.#accepted !== null) return
      yield* this.#start({ from, stored: { snapshot, bytes, checksum }, event })
    })
  }

  /** Fetches a snapshot to replace a diverged state, unless a transfer is running. A leader's offer cancels it. */
  fetchForRepair(from: NodeId, stored: StoredSnapshot, onInstalled: () => void): Effect.Effect<void> {
    const event = Event.RepairFetched({ snapshot: stored.snapshot })
    return Effect.suspend(() => this.isBusy ? Effect.void : this.#start({ from, stored, event, onInstalled }))
  }

  receiveChunk(from: NodeId, chunk: Chunk): Effect.Effect<void> {
    return Effect.sync(() => {
      const transfer = this.#transfer
      if (transfer?.from === from && transfer.stored.checksum === chunk.checksum) {
        Queue.offerUnsafe(transfer.chunks, chunk)
      }
    })
  }

  /**
   * Cancels the snapshot transfer if it comes from the given sender, which has disconnected or aborted. The sender is
   * compared when the effect runs, not when it is created. In between, another leader's offer in the same batch of
   * events may have started a new transfer.
   */
  cancel(from: NodeId): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.#transfer?.from !== from) return Effect.void
      this.#transfer = null
      return this.#deps.env.fibers.interrupt(fiberName)
    })
  }

  /** Handles `SnapshotFetched`. Returns the event for the core, or null if a later offer has replaced the file. */
  accept(fetched: Fetched): Event | null {
    const { transfer } = fetched
    if (this.#transfer !== transfer) return null
    this.#accepted = fetched
    return transfer.event
  }

  /** Durably makes the accepted file this node's latest snapshot. Retries while the disk is full. */
  persist({ index }: Snapshot): Effect.Effect<void, SnapshotStoreError> {
    return Effect.suspend(() => {
      if (this.#accepted?.transfer.stored.snapshot.index !== index) {
        return Effect.die(new Error("cannot install a snapshot that has not been fetched"))
      }
      return Effect.retry(this.#accepted.file.adopt, {
        while: ({ reason }) => reason === "full",
        schedule: Schedule.spaced("500 millis")
      })
    })
  }

  /** Replaces the state of the lock store with that of the accepted snapshot. */
  replaceState(): void {
    this.#accepted?.loaded.install()
    this.#isInstalled = true
  }

  /** Called once the core has installed or declined the accepted snapshot. */
  release(): void {
    if (this.#accepted === null) return
    const [{ transfer }, isInstalled] = [this.#accepted, this.#isInstalled]
    this.#drop(transfer)
    this.#accepted = null
    this.#isInstalled = false
    if (isInstalled) transfer.onInstalled?.()
  }

  #start(offered: Omit<Transfer, "chunks">): Effect.Effect<void> {
    return Effect.flatMap(makeChunkQueue, (chunks) => {
      this.#transfer = { ...offered, chunks }
      return this.#deps.env.fibers.run(fiberName, this.#fetch(this.#transfer))
    })
  }

  #drop(transfer: Transfer): void {
    if (this.#transfer === transfer) this.#transfer = null
  }

  #fetch(transfer: Transfer): Effect.Effect<void> {
    const { env: { now }, inbox, lockStore, outbox, snapshotStore } = this.#deps
    const { chunks, from, stored } = transfer
    return Effect.gen({ self: this }, function*() {
      yield* Effect.annotateLogs(Effect.logInfo(`fetching a snapshot from ${from}`), {
        index: stored.snapshot.index,
        bytes: stored.bytes
      })
      const file = yield* snapshotStore.receive(stored)
      yield* download(stored, file, { chunks, now, send: (requests) => outbox.links.send(from, requests) })
      const loaded = lockStore.restoring()
      yield* load(file, loaded)
      yield* Queue.offer(inbox, { _tag: "SnapshotFetched", fetched: { transfer, file, loaded } })
    }).pipe(
      Effect.catch(({ message }) => this.#abort(transfer, message)),
      Effect.onInterrupt(() => Effect.sync(() => this.#drop(transfer)))
    )
  }

  /** Aborts the transfer. Notifies the leader after a delay, so that a persistent failure cannot cause a busy loop. */
  #abort(transfer: Transfer, reason: string): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { from, stored: { checksum } } = transfer
      yield* Effect.annotateLogs(Effect.logError(`snapshot transfer from ${from} failed`), { reason })
      yield* Effect.sleep(abortDelayMillis)
      this.#drop(transfer)
      yield* this.#deps.outbox.links.send(from, [{ _tag: "SnapshotEnded", checksum }])
    })
  }
}

/** Loads a snapshot file. Yields after each block, so that the node's main loop keeps running. */
const load = (file: IncomingSnapshot, into: SnapshotLoader): Effect.Effect<void, SnapshotStoreError> =>
  Stream.runForEach(file.blocks, (block) =>
    Effect.try({
      try: () => into.add(block),
      catch: (cause) => new SnapshotStoreError({ reason: "corrupt", message: String(cause) })
    }).pipe(Effect.andThen(Effect.yieldNow)))

const fiberName = "fetch"
const abortDelayMillis = 1_000
