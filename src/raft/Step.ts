/**
 * A step of the core: the next state, and the actions that the shell has to do, in order.
 */
import type { Action } from "./Action.ts"
import type { RaftState } from "./RaftState.ts"

export type Step = readonly [state: RaftState, actions: ReadonlyArray<Action>]

export const nothing = (state: RaftState): Step => [state, []]

/** Continues from the result of a step. The actions of both are done in order. */
export const andThen = ([state, actions]: Step, next: (state: RaftState) => Step): Step => {
  const [after, more] = next(state)
  return [after, actions.length === 0 ? more : more.length === 0 ? actions : [...actions, ...more]]
}

/** A Raft invariant was violated. The node must stop, because continuing could spread the corruption. */
export const violated = (invariant: string): never => {
  throw new Error(`broken invariant: ${invariant}`)
}
