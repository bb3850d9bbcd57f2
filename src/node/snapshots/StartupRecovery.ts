/**
 * Recovers a node's state at startup from its latest snapshot and the log after it. A crash can leave the two at
 * different positions. Recovery completes an interrupted installation, and fails on any other inconsistency.
 */
import { Effect, Stream } from "effect"
import type { HardState } from "../../raft/Action.ts"
import type { Entry, Position } from "../../raft/Entry.ts"
import type { ClusterId } from "../../raft/Membership.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import { corruptionAdvice } from "../../storage/log/LogErrors.ts"
import { LogStore, type Recovered } from "../../storage/LogStore.ts"
import { corruption } from "../../storage/snapshots/SnapshotErrors.ts"
import { SnapshotStore, SnapshotStoreError } from "../../storage/SnapshotStore.ts"
import { mayBeAbandonedBootstrap } from "../AbandonedBootstrap.ts"
import { LockStore } from "../LockStore.ts"

export interface StartupState {
  readonly hardState: HardState
  readonly snapshot: Snapshot | null
  readonly start: Position
  readonly entries: ReadonlyArray<Entry>
}

/** Loads the latest snapshot into the state machine, if there is one, before the node serves anything. */
export const restore = Effect.gen(function*() {
  const store = yield* SnapshotStore
  const { recovered, write } = yield* LogStore
  const snapshot = store.latest()?.snapshot ?? null
  const { entries, hardState, start } = recovered
  if (start.index > (snapshot?.index ?? 0)) return yield* missing(start)
  if (snapshot === null) return { hardState, snapshot, start, entries } satisfies StartupState
  const [logCluster, snapshotCluster] = [clusterIdIn(entries), snapshot.membership.clusterId]
  if (logCluster !== undefined && logCluster !== snapshotCluster && !mayBeAbandonedBootstrap(entries)) {
    return yield* clusterMismatch(logCluster, snapshotCluster)
  }
  yield* load(yield* LockStore, store)
  if (logContains(recovered, snapshot)) return { hardState, snapshot, start, entries } satisfies StartupState
  // The node stopped between the two steps of an installation, so finish the second (figure 13, step 7).
  const reset = { index: snapshot.index, term: snapshot.term, time: snapshot.time }
  const reached = withSnapshotTerm(hardState, snapshot)
  yield* write({ hardState: reached, reset, entries: [] })
  return { hardState: reached, snapshot, start: reset, entries: [] } satisfies StartupState
})

/**
 * Raises the stored term to the snapshot's term, because a node's term is never older than its log.
 *
 * The stored term can be behind after a crash. Clearing the vote is then safe: a node stores a term before it sends any
 * message in that term, so this node has not voted in it (§5.2).
 */
const withSnapshotTerm = (hardState: HardState, { term }: Snapshot): HardState =>
  hardState.term < term ? { term, votedFor: null } : hardState

/** Whether the log contains the snapshot's last entry. */
const logContains = ({ entries, start }: Recovered, { index, term }: Snapshot): boolean =>
  (index === start.index ? start : entries[index - start.index - 1])?.term === term

/** The log's cluster id; undefined if the remaining entries contain no membership. */
const clusterIdIn = (entries: ReadonlyArray<Entry>): ClusterId | undefined =>
  entries.flatMap(({ payload }) => payload._tag === "Config" ? [payload.membership.clusterId] : [])[0]

const load = Effect.fnUntraced(function*(lockStore: LockStore["Service"], store: SnapshotStore["Service"]) {
  const restoring = lockStore.restoring()
  const attempt = (work: () => void) => Effect.try({ try: work, catch: unreadable })
  yield* Stream.runForEach(store.blocks, (block) => attempt(() => restoring.add(block)))
  yield* attempt(restoring.install)
})

// The checksums match, so the snapshot is intact and must come from a newer release.
const unreadable = (cause: unknown) =>
  new SnapshotStoreError({
    reason: "unsupported-version",
    message: `The snapshot in the data directory cannot be read (${String(cause)}). ` +
      "Start the release that wrote it, or a later one."
  })

const missing = ({ index }: Position) =>
  corruption(
    `The log in the data directory starts after entry ${index}, but the snapshot of the earlier entries is missing`,
    corruptionAdvice
  )

const clusterMismatch = (logCluster: ClusterId, snapshotCluster: ClusterId) =>
  corruption(
    `The log in the data directory belongs to cluster ${logCluster}, but the snapshot belongs to cluster ` +
      `${snapshotCluster}: files from two directories were mixed`,
    corruptionAdvice
  )
