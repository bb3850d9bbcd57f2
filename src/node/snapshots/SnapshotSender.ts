/**
 * The leader's side of a snapshot transfer (figure 13). The leader offers the snapshot, and the follower pulls chunks
 * at its own pace. The leader therefore keeps only an open offer per follower, a slow follower delays no other, and a
 * transfer resumes after a disconnect.
 *
 * Any node offers a snapshot in the same way to a member whose state has diverged.
 */
import { Effect, Option, Queue } from "effect"
import { crc32 } from "node:zlib"
import type { LogIndex } from "../../raft/Entry.ts"
import { Event } from "../../raft/Event.ts"
import type { NodeId } from "../../raft/Membership.ts"
import type { RaftMessage } from "../../raft/RaftMessage.ts"
import { isLeading, memberOf, type RaftState } from "../../raft/RaftState.ts"
import { heartbeatTo } from "../../raft/Replication.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import type { SnapshotStore, SnapshotStoreError, StoredSnapshot } from "../../storage/SnapshotStore.ts"
import type { PeerMessage, PeerMessageOf } from "../../transport/PeerMessage.ts"
import type { Applier } from "../Applier.ts"
import type { Environment } from "../Environment.ts"
import type { Outbox } from "../peers/Outbox.ts"
import type { Snapshotter } from "./Snapshotter.ts"

interface Dependencies {
  readonly applier: Pick<Applier, "index">
  readonly env: Pick<Environment, "fibers">
  readonly inbox: Queue.Enqueue<Event>
  readonly outbox: Pick<Outbox, "links" | "post">
  readonly snapshotStore: Pick<SnapshotStore["Service"], "latest" | "read">
  readonly snapshotter: Pick<Snapshotter, "take" | "verifyIfSuspect">
  readonly state: () => RaftState
}

type ChunkRequest = PeerMessageOf<"SnapshotWanted">

interface Offer {
  readonly stored: StoredSnapshot
  readonly chunkRequests: Queue.Queue<ChunkRequest>
  /** Whether the offer repairs a diverged node. The Raft core does not know of such an offer. */
  readonly isRepair?: true
}

export class SnapshotSender {
  readonly #deps: Dependencies
  readonly #offers = new Map<NodeId, Offer>()

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  get hasOffers(): boolean {
    return this.#offers.size > 0
  }

  /** Offers the latest snapshot, and forks a fiber that serves the follower's chunk requests. */
  offer(to: NodeId, { round, snapshot, term }: Extract<RaftMessage, { _tag: "InstallSnapshot" }>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { env, outbox, snapshotStore } = this.#deps
      const stored = snapshotStore.latest()
      // A newer snapshot has been written. The core will learn of it and offer that one.
      if (stored?.snapshot.index !== snapshot.index) return yield* this.#reportFailure(to, snapshot)
      const { bytes, checksum } = stored
      const offer: Offer = { stored, chunkRequests: yield* Queue.sliding<ChunkRequest>(chunkRequestsMax) }
      this.#offers.set(to, offer)
      const message: PeerMessage = { _tag: "SnapshotOffer", term, round, snapshot, bytes, checksum }
      outbox.post(to, message)
      yield* env.fibers.run(fiberName(to), this.#serve(to, offer, () => outbox.links.send(to, [message])))
    })
  }

  /**
   * Offers a diverged member a snapshot that covers the entry at `index`, taking one if necessary. The member repeats
   * its request if it gets no offer, so the offer ends as soon as the member is silent.
   */
  offerRepair(to: NodeId, index: LogIndex): Effect.Effect<void> {
    const { applier, env, outbox, snapshotStore, snapshotter, state } = this.#deps
    const serve = Effect.gen({ self: this }, function*() {
      const latest = snapshotStore.latest()
      const stored = latest !== null && latest.snapshot.index >= index ? latest : yield* snapshotter.take()
      if (state().isDiverged) return
      const offer: Offer = {
        stored,
        chunkRequests: yield* Queue.sliding<ChunkRequest>(chunkRequestsMax),
        isRepair: true
      }
      this.#offers.set(to, offer)
      const sent = outbox.links.send(to, [{ _tag: "RepairOffer", ...stored }])
      const end = Effect.sync(() => this.#offers.get(to) === offer && this.#offers.delete(to))
      yield* Effect.ensuring(Effect.andThen(sent, this.#serve(to, offer, () => Effect.interrupt)), end)
    })
    return Effect.suspend(() => {
      const { links, isDiverged } = state()
      const isMember = links.has(to) && memberOf(state(), to)?.storeId === links.get(to)?.storeId
      const isSendingAsLeader = this.#offers.has(to) && !this.#offers.get(to)?.isRepair
      if (isDiverged || !isMember || isSendingAsLeader || applier.index < index) return Effect.void
      return env.fibers.run(fiberName(to), Effect.ignore(serve))
    })
  }

  receiveChunkRequest(from: NodeId, request: ChunkRequest): Effect.Effect<void> {
    return Effect.sync(() => {
      const offer = this.#offers.get(from)
      if (offer?.stored.checksum === request.checksum) Queue.offerUnsafe(offer.chunkRequests, request)
      else this.#deps.outbox.post(from, { _tag: "SnapshotEnded", checksum: request.checksum })
    })
  }

  /** Handles a follower's report that it cannot use the offered snapshot. */
  receiveAbort(from: NodeId, checksum: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const offer = this.#offers.get(from)
      if (offer?.stored.checksum !== checksum) return Effect.void
      return Effect.andThen(this.#withdraw(from), this.#fail(from, offer.stored))
    })
  }

  /** Withdraws an offer when the follower has installed the snapshot or is gone, or when this node has stepped down. */
  withdrawUnneeded({ isDiverged, role }: RaftState): Effect.Effect<void> {
    if (!this.hasOffers) return Effect.void
    const isNeeded = (to: NodeId) => role._tag === "Leader" && role.progress.get(to)?.mode === "Snapshot"
    const unneeded = [...this.#offers].flatMap(([to, { isRepair }]) =>
      (isRepair ? isDiverged : !isNeeded(to)) ? to : []
    )
    return Effect.forEach(unneeded, (to) => this.#withdraw(to), { discard: true })
  }

  #withdraw(to: NodeId): Effect.Effect<void> {
    return this.#offers.delete(to) ? this.#deps.env.fibers.interrupt(fiberName(to)) : Effect.void
  }

  /**
   * Serves a follower's chunk requests. A leader repeats its offer if the follower stays silent. A full send buffer may
   * have dropped the offer, and the follower would otherwise wait forever. A duplicate offer is harmless.
   */
  #serve(to: NodeId, { chunkRequests, stored }: Offer, onSilence: () => Effect.Effect<void>): Effect.Effect<void> {
    const { links } = this.#deps.outbox
    return Effect.timeoutOption(Queue.take(chunkRequests), repeatOfferMillis).pipe(
      Effect.flatMap(Option.match({
        onNone: onSilence,
        onSome: (request) => this.#sendChunk(to, stored, request)
      })),
      Effect.forever,
      Effect.catch(({ message }) =>
        Effect.logWarning(`snapshot transfer to ${to} failed`).pipe(
          Effect.annotateLogs({ reason: message }),
          Effect.andThen(() => links.send(to, [{ _tag: "SnapshotEnded", checksum: stored.checksum }])),
          Effect.andThen(this.#fail(to, stored))
        )
      )
    )
  }

  #sendChunk(
    to: NodeId,
    stored: StoredSnapshot,
    { length, offset }: ChunkRequest
  ): Effect.Effect<void, SnapshotStoreError> {
    const { outbox, snapshotStore, state } = this.#deps
    return Effect.flatMap(
      snapshotStore.read(stored, offset, Math.min(length, chunkBytesMax)),
      (bytes) =>
        outbox.links.send(to, [
          { _tag: "SnapshotChunk", checksum: stored.checksum, offset, crc: crc32(bytes), bytes },
          ...heartbeatFor(state(), to)
        ])
    )
  }

  #fail(peer: NodeId, stored: StoredSnapshot): Effect.Effect<void> {
    return Effect.andThen(
      this.#deps.snapshotter.verifyIfSuspect(stored),
      () => this.#reportFailure(peer, stored.snapshot)
    )
  }

  /** Enqueues `SnapshotFailed` from a separate fiber, because the main loop would deadlock on a full inbox. */
  #reportFailure(peer: NodeId, { index }: Snapshot): Effect.Effect<void> {
    const { env, inbox } = this.#deps
    return env.fibers.run(`failure at ${peer}`, Queue.offer(inbox, Event.SnapshotFailed({ peer, index })))
  }
}

/** A leader adds a heartbeat to each chunk, because its periodic heartbeats may wait behind a series of chunks. */
const heartbeatFor = (state: RaftState, to: NodeId): ReadonlyArray<PeerMessage> => {
  if (!isLeading(state) || state.role.progress.get(to)?.mode !== "Snapshot") return []
  const [, actions] = heartbeatTo(state, [to])
  return actions.flatMap((action) => action._tag === "Send" ? { _tag: "Raft", message: action.message } : [])
}

const fiberName = (to: NodeId): string => `offer to ${to}`

/** The maximum chunk size, regardless of the length that a follower requests. Well below the frame size limit. */
const chunkBytesMax = 1024 * 1024
const chunkRequestsMax = 16
/**
 * How long a follower may be silent before the snapshot offer is repeated. A healthy follower is silent for that long
 * only while it loads the snapshot.
 */
const repeatOfferMillis = 2_000
