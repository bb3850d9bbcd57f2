/**
 * Tracks how long this node has been without a leader, and when the leader last changed.
 */
import { leaderOf, type RaftState } from "../raft/RaftState.ts"

export class LeaderTracker {
  readonly #now: () => number
  #leaderlessSince: number | null
  #changedAt: number

  constructor(now: () => number) {
    this.#now = now
    this.#leaderlessSince = this.#changedAt = now()
  }

  /** When this node lost its leader; null while a leader is known. Limits how long requests wait for a leader. */
  get leaderlessSince(): number | null {
    return this.#leaderlessSince
  }

  /** When the leader or the term last changed. */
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
}
