/**
 * Tracks three things: how long this node has been without a leader, when the leader last changed, and whether this
 * node has caught up with the leader.
 *
 * A follower has caught up when it has applied the leader's commit index. The follower's own commit index is not
 * suitable, because it never exceeds the last entry received. Under load a follower always lags a little, so brief lags
 * are ignored after the node has caught up once.
 */
import type { LogIndex, Term } from "../raft/Entry.ts"
import { leaderOf, type RaftState } from "../raft/RaftState.ts"

export class LeaderTracker {
  readonly #now: () => number
  #leaderlessSince: number | null
  #changedAt: number
  /** The latest term whose leader has sent entries or a heartbeat, and that leader's commit index. */
  #term = 0
  #commitIndex = 0
  /** When this node began to lag behind the leader; null while this node is caught up. */
  #behindSince: number | null = -Infinity

  constructor(now: () => number) {
    this.#now = now
    this.#leaderlessSince = this.#changedAt = now()
  }

  /** When this node lost its leader; null while a leader is known. Limits how long requests wait for a leader. */
  get leaderlessSince(): number | null {
    return this.#leaderlessSince
  }

  /** When the leader or the term last changed. For display only. */
  get changedAt(): number {
    return this.#changedAt
  }

  /** Records a change of the Raft state. Returns whether this node now follows a new leader or is in a new term. */
  observe(before: RaftState, after: RaftState): boolean {
    if (after.role === before.role && this.#leaderlessSince === null) return false
    const leader = leaderOf(after)
    if (leader === null) this.#leaderlessSince ??= this.#now()
    else this.#leaderlessSince = null
    const hasChanged = leader !== leaderOf(before) || before.term !== after.term
    if (hasChanged) this.#changedAt = this.#now()
    return hasChanged && leader !== null && leader !== after.self
  }

  /** Records the commit index that the leader of `term` has announced. */
  committed(term: Term, leaderCommit: LogIndex, lastApplied: LogIndex): void {
    if (term < this.#term) return
    this.#term = term
    this.#commitIndex = leaderCommit
    if (this.#behindSince === null && leaderCommit > lastApplied) this.#behindSince = this.#now()
  }

  /** Records the last applied index at the end of each iteration of the main loop. */
  applied(lastApplied: LogIndex): void {
    if (this.#term > 0 && lastApplied >= this.#commitIndex) this.#behindSince = null
  }

  /** Whether this node has caught up with the leader of `term`. */
  isCaughtUp(term: Term): boolean {
    if (term !== this.#term) return false
    return this.#behindSince === null || this.#now() - this.#behindSince < lagMillisMax
  }
}

const lagMillisMax = 1_000
