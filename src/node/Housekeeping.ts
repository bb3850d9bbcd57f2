/**
 * Maintenance after an iteration of the main loop. Updates the peers to dial and the replicators, forwards join
 * requests to the leader, broadcasts high-water marks, takes snapshots and withdraws snapshot offers.
 *
 * Maintenance depends only on the membership, the connections, the role and the log size, and is skipped while those
 * are unchanged. As a safety net, it also runs once per election timeout.
 */
import { Effect } from "effect"
import { isLeading, isRemoved, memberOf, type RaftState } from "../raft/RaftState.ts"
import type { Administration } from "./Administration.ts"
import type { Environment } from "./Environment.ts"
import { NodeRefused } from "./NodeErrors.ts"
import type { DialedPeers } from "./peers/DialedPeers.ts"
import type { Outbox } from "./peers/Outbox.ts"
import type { Peers } from "./peers/Peers.ts"
import type { Replicators } from "./peers/Replicators.ts"
import type { StaleStoreDetector } from "./peers/StaleStoreDetector.ts"
import type { SnapshotSender } from "./snapshots/SnapshotSender.ts"
import type { Snapshotter } from "./snapshots/Snapshotter.ts"

interface Dependencies {
  readonly env: Environment
  readonly administration: Pick<Administration, "forwardJoinRequests">
  readonly dialedPeers: DialedPeers
  readonly outbox: Pick<Outbox, "post">
  readonly peers: Pick<Peers, "get">
  readonly snapshotSender: Pick<SnapshotSender, "hasOffers" | "withdrawUnneeded">
  readonly snapshotter: Pick<Snapshotter, "isLogOverThreshold" | "takeIfDue">
  readonly staleStores: Pick<StaleStoreDetector, "takeBroadcast">
}

/** The Raft state at the previous housekeeping run, used to detect changes. */
interface LastRun extends Pick<RaftState, "configs" | "links" | "snapshot" | "term"> {
  readonly role: RaftState["role"]["_tag"]
  /** True if the latest membership is committed and includes this node and all dialed or connected peers. */
  readonly isStable: boolean
}

export class Housekeeping {
  readonly #deps: Dependencies
  #last: LastRun | null = null
  #nextPeriodicRunMillis = -Infinity

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  isDue(state: RaftState, nowMillis: number): boolean {
    const { snapshotSender, snapshotter } = this.#deps
    const last = this.#last
    return last === null || !last.isStable || state.configs !== last.configs || state.links !== last.links ||
      state.term !== last.term || state.role._tag !== last.role || state.snapshot !== last.snapshot ||
      snapshotSender.hasOffers || snapshotter.isLogOverThreshold || nowMillis >= this.#nextPeriodicRunMillis
  }

  /** Runs the maintenance tasks. Fails if this node has been removed from the cluster. */
  run(state: RaftState, replicators: Replicators | null): Effect.Effect<void, NodeRefused> {
    return Effect.gen({ self: this }, function*() {
      const { administration, dialedPeers, env, snapshotSender, snapshotter } = this.#deps
      const now = env.now()
      if (now >= this.#nextPeriodicRunMillis) {
        this.#nextPeriodicRunMillis = now + env.config.timings.electionMillisMin
        this.#broadcastMarks(state)
      }
      administration.forwardJoinRequests(state)
      yield* dialedPeers.update(state)
      if (isRemoved(state)) return yield* removedError(state)
      if (replicators) yield* replicators.update(state)
      yield* snapshotSender.withdrawUnneeded(state)
      if (!state.isDiverged) yield* snapshotter.takeIfDue(snapshotSender.hasOffers)
      const { configs, links, role, snapshot, term } = state
      this.#last = { configs, links, snapshot, term, role: role._tag, isStable: this.#isStable(state) }
    })
  }

  #broadcastMarks(state: RaftState): void {
    const { outbox, peers, staleStores } = this.#deps
    const message = staleStores.takeBroadcast(state)
    if (message === null || !isLeading(state)) return
    for (const to of state.role.progress.keys()) if (peers.get(to).isConnected) outbox.post(to, message)
  }

  #isStable(state: RaftState): boolean {
    const latest = state.configs.at(-1)
    return latest !== undefined && latest.index <= state.commitIndex &&
      [state.self, ...this.#deps.dialedPeers.addresses.keys(), ...state.links.keys()].every((id) => memberOf(state, id))
  }
}

/** The error that stops a node after its removal from the cluster (dissertation §4.2.2). */
const removedError = ({ self }: RaftState): NodeRefused =>
  new NodeRefused({
    by: [],
    message: `${self} was removed from its cluster and is stopping. To add it again, empty its data directory ` +
      "and start it"
  })
