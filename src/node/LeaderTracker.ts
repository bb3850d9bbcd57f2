/**
 * Tracks this node's view of the leader: how long there has been none, when it last changed, and whether this node has
 * applied what the leader has committed.
 *
 * A follower's own commit index cannot show whether it has caught up, because that index never exceeds the entries it
 * has received, which may be none. Under load a follower always lags briefly, so a short lag is ignored. A node that
 * has just started must catch up once first.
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
  /** When this node began to lag; null while it does not. */
  #behindSince: number | null = -Infinity

  constructor(now: () => number) {
    this.#now = now
    this.#leaderlessSince = this.#changedAt = now()
  }

  /** Null while a leader is known. Callers wait for a leader only for a bounded time. */
  get leaderlessSince(): number | null {
    return this.#leaderlessSince
  }

  /** When the leader or the term last changed. For display only. */
  get changedAt(): number {
    return this.#changedAt
  }

  /** Called after each turn. Returns whether this node has begun to follow a new leader or term. */
  observe(before: RaftState, after: RaftState): boolean {
    if (after.role === before.role && this.#leaderlessSince === null) return false
    const leader = leaderOf(after)
    if (leader === null) this.markLeaderless()
    else this.#leaderlessSince = null
    const hasChanged = leader !== leaderOf(before) || before.term !== after.term
    if (hasChanged) this.#changedAt = this.#now()
    return hasChanged && leader !== null && leader !== after.self
  }

  /** Also called when a full disk blocks the turn, so that waiting requests time out. */
  markLeaderless(): void {
    this.#leaderlessSince ??= this.#now()
  }

  /** Records the commit index that the leader of `term` has announced. */
  committed(term: Term, leaderCommit: LogIndex, lastApplied: LogIndex): void {
    if (term < this.#term) return
    this.#term = term
    this.#commitIndex = leaderCommit
    if (this.#behindSince === null && leaderCommit > lastApplied) this.#behindSince = this.#now()
  }

  /** Called at the end of each turn. */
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
