/**
 * Repairs a node whose state has diverged. The node serves no client and applies no entry until these steps are done:
 *
 * 1. Store a marker, so that a restart resumes the repair instead of serving the stored state.
 * 2. Store a copy of the state for diagnosis.
 * 3. Fetch a snapshot from a node of the majority, and install it durably. The log is kept.
 * 4. Remove the marker.
 */
import { Deferred, Effect, Latch, Option, Queue, Schedule } from "effect"
import { snapshotAt } from "../../raft/Compaction.ts"
import { type LogIndex, logIndex } from "../../raft/Entry.ts"
import { Event } from "../../raft/Event.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { leaderOf, type RaftState } from "../../raft/RaftState.ts"
import type { Divergence, SnapshotStore, SnapshotStoreError } from "../../storage/SnapshotStore.ts"
import type { PeerMessageOf } from "../../transport/PeerMessage.ts"
import type { Applier } from "../Applier.ts"
import type { Environment } from "../Environment.ts"
import type { Freshness } from "../Freshness.ts"
import { type Diagnosis, diagnosis, duration } from "../health/Diagnosis.ts"
import type { LockStore } from "../LockStore.ts"
import type { Outbox } from "../peers/Outbox.ts"
import type { Peers } from "../peers/Peers.ts"
import type { SnapshotFetcher } from "../snapshots/SnapshotFetcher.ts"
import { blocksOf } from "../snapshots/SnapshotStreams.ts"

interface Dependencies {
  readonly applier: Pick<Applier, "index">
  readonly env: Pick<Environment, "fibers" | "metrics" | "now">
  readonly freshness: Pick<Freshness, "setDiverged">
  readonly inbox: Queue.Enqueue<Event>
  readonly lockStore: Pick<LockStore["Service"], "snapshot">
  readonly outbox: Pick<Outbox, "links">
  readonly peers: Pick<Peers, "get">
  readonly snapshotFetcher: Pick<SnapshotFetcher, "fetchForRepair" | "isBusy">
  readonly snapshotStore: Pick<SnapshotStore["Service"], "divergence" | "latest">
  readonly state: () => RaftState
}

export class Repair {
  readonly #deps: Dependencies
  readonly #diverged = Latch.makeUnsafe(false)
  /** The current or latest divergence. */
  #divergence: Divergence | null = null
  #repairedAtMillis = -Infinity
  /** Set while a snapshot is wanted. Completed with its sender once the snapshot is durable. */
  #installed: Deferred.Deferred<NodeId> | null = null

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  get isDiverged(): boolean {
    return this.#diverged.isOpen()
  }

  get untilDiverged(): Effect.Effect<void> {
    return this.#diverged.await
  }

  /** A repair usually takes less than a second, so it is reported for some time afterward. */
  get diagnoses(): ReadonlyArray<Diagnosis> {
    const { env, state } = this.#deps
    const agoMillis = env.now() - this.#repairedAtMillis
    if (!this.isDiverged && agoMillis >= reportedMillis) return []
    const outcome = this.isDiverged ? "is being repaired" : `was repaired ${duration(agoMillis)} ago`
    return [diagnosis(state().self, "divergence", `its state differed from that of the majority, and ${outcome}`)]
  }

  /** Stops serving at once. The returned effect starts the repair, and must run before another entry is applied. */
  begin(divergence: Divergence): Effect.Effect<void> {
    const { applier, env, lockStore, snapshotStore, state } = this.#deps
    this.#suspend(divergence)
    env.metrics.divergences++
    const [snapshot, reader] = [snapshotAt(state(), applier.index), lockStore.snapshot()]
    // The copy also waits for a snapshot in progress, which could otherwise replace the snapshot of the majority.
    const copy = snapshotStore.divergence.keepCopy(snapshot, blocksOf(reader)).pipe(
      Effect.ensuring(Effect.sync(reader.end)),
      Effect.catch(({ message: reason }) =>
        Effect.annotateLogs(Effect.logWarning("failed to keep a copy of the diverged state"), { reason })
      )
    )
    const mark = retry(snapshotStore.divergence.mark(divergence))
    return env.fibers.run(fiberName, this.#repair(Effect.andThen(mark, copy)))
  }

  /** Continues a repair that a restart has interrupted, if any. */
  resume(): Effect.Effect<void> {
    const { env, snapshotStore: { divergence: { recovered } } } = this.#deps
    if (recovered === null) return Effect.void
    this.#suspend(recovered)
    return env.fibers.run(fiberName, this.#repair(Effect.void))
  }

  /** Records the majority of a later round, because the nodes of the first one may be gone. */
  updateMajority(majority: ReadonlyArray<NodeId>): void {
    if (this.#divergence !== null) this.#divergence = { ...this.#divergence, majority }
  }

  receiveOffer(from: NodeId, { bytes, checksum, snapshot }: PeerMessageOf<"RepairOffer">): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { snapshotFetcher } = this.#deps
      const installed = this.#installed
      if (installed === null || !this.#sources().includes(from) || snapshot.index < this.#oldestUsableIndex()) {
        return Effect.void
      }
      return snapshotFetcher.fetchForRepair(from, { snapshot, bytes, checksum }, () => {
        this.#installed = null
        Deferred.doneUnsafe(installed, Effect.succeed(from))
      })
    })
  }

  #suspend(divergence: Divergence): void {
    this.#divergence = divergence
    this.#deps.freshness.setDiverged(true)
    this.#diverged.openUnsafe()
  }

  #repair(prepare: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { env, freshness, inbox, snapshotStore } = this.#deps
      const { index, majority } = this.#divergence!
      yield* Effect.logError("this node's state differs from that of the majority; serving no clients until repaired")
        .pipe(Effect.annotateLogs({ index, majority: majority.join() }))
      yield* prepare
      const source = yield* this.#fetch()
      yield* retry(snapshotStore.divergence.clear)
      yield* Queue.offer(inbox, Event.Repaired())
      freshness.setDiverged(false)
      this.#diverged.closeUnsafe()
      this.#repairedAtMillis = env.now()
      env.metrics.repairs++
      yield* Effect.logWarning(`repaired this node's state with a snapshot from ${source}`)
    })
  }

  /** Requests a snapshot from each node of the majority in turn, until one is installed. Returns its sender. */
  #fetch(): Effect.Effect<NodeId> {
    return Effect.gen({ self: this }, function*() {
      const { applier, outbox, snapshotFetcher, state } = this.#deps
      const installed = this.#installed = Deferred.makeUnsafe<NodeId>()
      for (let attempt = 0;; attempt++) {
        const sources = this.#sources()
        const to = sources[attempt % sources.length]
        if (to !== undefined && !snapshotFetcher.isBusy) {
          // Without a leader, a lagging source cannot catch up, and may need this node's longer log to get a leader.
          const isStuck = attempt > 0 && leaderOf(state()) === null
          const index = isStuck ? this.#oldestUsableIndex() : applier.index
          yield* outbox.links.offer(to, [{ _tag: "RepairWanted", index }])
        }
        const source = yield* Effect.timeoutOption(Deferred.await(installed), retryMillis)
        if (Option.isSome(source)) return source.value
      }
    })
  }

  /** The log has every entry after this node's snapshot, and the store accepts no older snapshot. */
  #oldestUsableIndex(): LogIndex {
    const { snapshotStore, state } = this.#deps
    return logIndex(Math.max(1, state().snapshot?.index ?? 0, snapshotStore.latest()?.snapshot.index ?? 0))
  }

  #sources(): ReadonlyArray<NodeId> {
    return this.#divergence!.majority.filter((id) => this.#deps.peers.get(id).isConnected)
  }
}

/** Retries a disk operation until it succeeds. The node keeps acknowledging entries in the meantime. */
const retry = (operation: Effect.Effect<void, SnapshotStoreError>): Effect.Effect<void> =>
  operation.pipe(
    Effect.tapError(({ message: reason }) => Effect.annotateLogs(markerFailed, { reason })),
    Effect.retry(Schedule.spaced(retryMillis)),
    Effect.orDie
  )

const markerFailed = Effect.logError("failed to update the marker of a diverged state; retrying")

const fiberName = "repair"
const retryMillis = 2_000
const reportedMillis = 3_600_000
