/**
 * The result of one step of the Raft core: the next state, and the actions that the node must perform, in order.
 */
import type { Action } from "./Action.ts"
import type { RaftState } from "./RaftState.ts"

export type Step = readonly [state: RaftState, actions: ReadonlyArray<Action>]

export const nothing = (state: RaftState): Step => [state, []]

/** Chains two steps: applies `next` to the first step's state, and concatenates the actions of both. */
export const andThen = ([state, actions]: Step, next: (state: RaftState) => Step): Step => {
  const [after, more] = next(state)
  return [after, actions.length === 0 ? more : more.length === 0 ? actions : [...actions, ...more]]
}

/** A Raft invariant was violated. The node must stop, because continuing could spread the corruption. */
export const violated = (invariant: string): never => {
  throw new Error(`broken invariant: ${invariant}`)
}
