/**
 * Revisions share the token counter. After the first key transaction, every change that an etcd client can see draws a
 * number, so the tokens of later grants depend on it.
 */
import type { Claim, State } from "./State.ts"

/** A value has changed, or a lock-delay has begun. */
export const modified = (state: State): void => {
  if (state.hasRevisions) state.lastToken++
}

/** A waiter without a key is invisible. The keys of one session that end together share a revision. */
export const removed = (state: State, claim: Claim): void => {
  if (!state.hasRevisions || (claim.phase === "waiting" && claim.queuedAt === undefined)) return
  const { deletion } = state
  const isShared = claim.key !== undefined && deletion?.session === claim.session &&
    deletion.revision === state.lastToken
  if (!isShared) state.lastToken++
  state.deletion = claim.key === undefined ? undefined : { session: claim.session, revision: state.lastToken }
}
