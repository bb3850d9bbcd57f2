/**
 * etcd revisions, which share a counter with fencing tokens. After the first etcd transaction, every change that etcd
 * clients can see increments the counter. Such changes therefore affect the tokens of later grants.
 */
import type { Claim, State } from "./State.ts"

/** Consumes a revision when a grant's value changes or a lock-delay begins. */
export const consumeChangeRevision = (state: State): void => {
  if (state.hasRevisions) state.lastToken++
}

/**
 * Increments the revision when a holder or waiter is removed, except for a waiter that has no etcd key. Keys of one
 * session that are deleted together share one revision.
 */
export const consumeRemovalRevision = (state: State, claim: Claim): void => {
  if (!state.hasRevisions || (claim.phase === "waiting" && claim.queuedAt === undefined)) return
  const { deletion } = state
  const isShared = claim.key !== undefined && deletion?.session === claim.session &&
    deletion.revision === state.lastToken
  if (!isShared) state.lastToken++
  state.deletion = claim.key === undefined ? undefined : { session: claim.session, revision: state.lastToken }
}
