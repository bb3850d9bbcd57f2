/**
 * Detects replicas whose state differs. The leader periodically starts a round by naming its last log index. Each node
 * hashes its state when it has applied exactly that entry, sends the hash to its peers, and draws its own conclusion.
 * A node that has already applied more entries skips the round. Nothing is written to the log.
 *
 * A node has diverged if a quorum of voters agrees on another hash. Without such a quorum, a mismatch is only reported.
 * Only nodes of the same release take part, because the snapshot encoding may differ between releases.
 */
import { Effect, Queue } from "effect"
import { version as release } from "../../config/ReleaseVersion.ts"
import type { SnapshotReader } from "../../lock/LockTable.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { counts } from "../../raft/Quorum.ts"
import { isLeading, leaderOf, memberOf, membersOf, quorumOf, type RaftState } from "../../raft/RaftState.ts"
import type { Divergence } from "../../storage/SnapshotStore.ts"
import type { PeerMessageOf } from "../../transport/PeerMessage.ts"
import type { Applier } from "../Applier.ts"
import type { Environment } from "../Environment.ts"
import { type Diagnosis, diagnosis } from "../health/Diagnosis.ts"
import type { LockStore } from "../LockStore.ts"
import type { Outbox } from "../peers/Outbox.ts"
import type { Peers } from "../peers/Peers.ts"
import type { Repair } from "./Repair.ts"
import { hashOf } from "./StateHash.ts"

type Round = PeerMessageOf<"CompareAt">
type StateHash = PeerMessageOf<"StateHash">

/** The leader should start a round. */
export interface ComparisonDue {
  readonly _tag: "ComparisonDue"
}

/** This node has hashed its state. */
export interface StateHashed {
  readonly _tag: "StateHashed"
  readonly message: StateHash
}

interface Dependencies {
  readonly applier: Pick<Applier, "index" | "whenApplied">
  readonly env: Pick<Environment, "config" | "fibers" | "metrics" | "now">
  readonly inbox: Queue.Enqueue<ComparisonDue | StateHashed>
  readonly lockStore: Pick<LockStore["Service"], "snapshot">
  readonly outbox: Pick<Outbox, "post">
  readonly peers: Pick<Peers, "get">
  readonly repair: Pick<Repair, "isDiverged" | "updateMajority">
  readonly state: () => RaftState
}

export class Comparison {
  readonly #deps: Dependencies
  readonly #intervalMillis: number
  /** The latest hash of each member, including this node. A hash may arrive before the round has started here. */
  readonly #hashes = new Map<NodeId, StateHash>()
  /** The peers whose state differed from this node's when the two were last compared without an agreeing quorum. */
  readonly #mismatches = new Set<NodeId>()
  /** The round in which this node takes part, until the round has a result. */
  #round: Round | null = null
  #roundsStarted = 0
  #isHashing = false
  /** Followers track this too, so that leader changes do not postpone the comparison. */
  #dueAtMillis: number

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#intervalMillis = deps.env.config.compareIntervalMillis ?? 0
    this.#dueAtMillis = deps.env.now() + this.#intervalMillis
  }

  /** Reports the mismatches that no quorum has resolved. */
  get diagnoses(): ReadonlyArray<Diagnosis> {
    const state = this.#deps.state()
    const peers = [...this.#mismatches].filter((id) => memberOf(state, id)).toSorted()
    const text = `its state differs from that of ${peers.join(", ")}, and no majority agrees`
    return peers.length === 0 ? [] : [diagnosis(state.self, "divergence", text)]
  }

  /** The leader's timer. The interval starts when the previous hash is complete. */
  schedule(): Effect.Effect<void> {
    if (this.#intervalMillis === 0) return Effect.void
    const { env, inbox } = this.#deps
    return Effect.forever(Effect.suspend(() => {
      if (env.now() < this.#dueAtMillis) return Effect.sleep(Math.ceil(this.#dueAtMillis - env.now()))
      this.#postpone()
      return this.#isHashing ? Effect.void : Queue.offer(inbox, { _tag: "ComparisonDue" })
    }))
  }

  /** Handles `ComparisonDue`. No follower can have applied more than the leader's log. */
  start(): Effect.Effect<void> {
    return Effect.suspend(() => {
      const state = this.#deps.state()
      if (!isLeading(state) || this.#comparablePeers().length === 0) return Effect.void
      // An idle cluster is compared at the same index again, so the index does not identify the round.
      const round = `${state.term}/${this.#roundsStarted += 1}`
      const message: Round = { _tag: "CompareAt", round, index: state.log.lastIndex }
      this.#broadcast(message)
      return this.#join(message)
    })
  }

  receiveRound(from: NodeId, round: Round): Effect.Effect<void> {
    return Effect.suspend(() =>
      this.#intervalMillis > 0 && from === leaderOf(this.#deps.state()) ? this.#join(round) : Effect.void
    )
  }

  /** Handles `StateHashed`. Returns the divergence if this node's state has diverged. */
  hashed(message: StateHash): Divergence | null {
    if (message.round !== this.#round?.round) return null
    this.#broadcast(message)
    return this.#record(this.#deps.state().self, message)
  }

  /** Returns the divergence if the peer's hash shows that this node's state has diverged. */
  receiveHash(from: NodeId, message: StateHash): Divergence | null {
    return this.#comparablePeers().includes(from) ? this.#record(from, message) : null
  }

  #join(round: Round): Effect.Effect<void> {
    const { applier, env, repair } = this.#deps
    this.#postpone()
    if (repair.isDiverged || applier.index > round.index) return Effect.void
    if (this.#round !== null) this.#recordMismatches(this.#hashesOf(this.#round.round))
    this.#round = round
    return Effect.andThen(env.fibers.interrupt(fiberName), env.fibers.run(fiberName, this.#hash(round)))
  }

  #hash({ index, round }: Round): Effect.Effect<unknown> {
    const { applier, inbox, lockStore } = this.#deps
    let reader: SnapshotReader | undefined
    const opened = Effect.callback<SnapshotReader>((resume) =>
      Effect.sync(applier.whenApplied(index, () => {
        this.#isHashing = true
        resume(Effect.succeed(reader = lockStore.snapshot()))
      }))
    )
    const close = Effect.sync(() => {
      reader?.end()
      this.#isHashing = false
      this.#postpone()
    })
    return Effect.flatMap(opened, hashOf).pipe(
      Effect.ensuring(close),
      Effect.flatMap((hash) =>
        Queue.offer(inbox, { _tag: "StateHashed", message: { _tag: "StateHash", round, index, hash } })
      )
    )
  }

  #record(from: NodeId, message: StateHash): Divergence | null {
    const { env: { metrics }, repair, state } = this.#deps
    this.#hashes.set(from, message)
    const hashes = this.#hashesOf(message.round)
    const majority = this.#majorityOf(hashes)
    if (majority !== null) repair.updateMajority(majority)
    const own = hashes.get(state().self)
    if (own === undefined || message.round !== this.#round?.round) return null
    if (majority === null) {
      // An outstanding hash may still complete a majority. If it never arrives, the next round records the mismatches.
      if (this.#comparablePeers().every((id) => hashes.has(id))) this.#recordMismatches(hashes)
      return null
    }
    this.#round = null
    this.#mismatches.clear()
    metrics.comparisons++
    return hashes.get(majority[0]!) === own ? null : { index: message.index, majority }
  }

  #hashesOf(round: string): ReadonlyMap<NodeId, string> {
    return new Map([...this.#hashes].flatMap(([id, message]) => message.round === round ? [[id, message.hash]] : []))
  }

  #recordMismatches(hashes: ReadonlyMap<NodeId, string>): void {
    const own = hashes.get(this.#deps.state().self)
    if (own === undefined) return
    for (const [id, hash] of hashes) {
      if (hash === own) this.#mismatches.delete(id)
      else this.#mismatches.add(id)
    }
  }

  /** Returns the voters that have the same hash, if they form a quorum. */
  #majorityOf(hashes: ReadonlyMap<NodeId, string>): ReadonlyArray<NodeId> | null {
    const { peers } = this.#deps
    const state = this.#deps.state()
    const storeOf = (id: NodeId) => id === state.self ? state.storeId : peers.get(id).hello?.storeId ?? null
    const voters = [...hashes.keys()].filter((id) => counts(state, id, storeOf(id)))
    const groups = Map.groupBy(voters, (id) => hashes.get(id))
    return [...groups.values()].find(({ length }) => length >= quorumOf(state))?.toSorted() ?? null
  }

  #comparablePeers(): ReadonlyArray<NodeId> {
    return membersOf(this.#deps.state()).map(({ nodeId }) => nodeId).filter((id) => {
      const { hello, isConnected } = this.#deps.peers.get(id)
      return isConnected && hello?.version === release
    })
  }

  #broadcast(message: Round | StateHash): void {
    for (const to of this.#comparablePeers()) this.#deps.outbox.post(to, message)
  }

  #postpone(): void {
    this.#dueAtMillis = this.#deps.env.now() + this.#intervalMillis
  }
}

const fiberName = "compare"
