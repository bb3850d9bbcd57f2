/**
 * The rule for all servers: a node that sees a newer term becomes a follower in that term (§5.1). This module also
 * restarts the election timer and lets a leader step down within its term.
 */
import { Action } from "./Action.ts"
import type { Term } from "./Entry.ts"
import { followerOf, hardStateOf, type RaftState } from "./RaftState.ts"
import { andThen, nothing, type Step } from "./StepResult.ts"

/** Restarts the election timer, which makes earlier timers stale. */
export const arm = (state: RaftState, after: "timeout" | "lost-leader"): Step => {
  const arming = state.arming + 1
  return [{ ...state, arming }, [{ _tag: "ArmElectionTimer", arming, after }]]
}

/**
 * Enters a newer term as a follower without a leader. The term is persisted before any response is sent.
 *
 * A running election timer is not restarted (figure 2: only a message from the leader or a granted vote restarts it).
 * If it were, a candidate that cannot win could keep other nodes from campaigning by repeatedly raising the term. A
 * former leader has no running timer, so its timer is started.
 */
export const adoptTerm = (state: RaftState, term: Term): Step => {
  if (term <= state.term) return nothing(state)
  const next: RaftState = { ...state, term, votedFor: null, role: followerOf(null) }
  const persist: Step = [next, [Action.PersistHardState({ hardState: hardStateOf(next) })]]
  return state.role._tag === "Leader" ? andThen(persist, (s) => arm(s, "timeout")) : persist
}

/** Steps down within the term. The vote is kept (§5.2), and the election timer restarts. */
export const stepDown = (state: RaftState): Step => arm({ ...state, role: followerOf(null) }, "timeout")
