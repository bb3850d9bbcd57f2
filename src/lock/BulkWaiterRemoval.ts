/**
 * Removes several waiters at once. Removing one waiter can end an implicit session, and with it the session's other
 * waiters. The loops here must therefore skip waiters that are already gone.
 */
import type { Claim } from "./Claim.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"
import type { Departure } from "./SessionDedup.ts"

interface Removal {
  readonly reply: LockReply
  readonly departure: Departure
}

/** Removes the given waiters, and replies to each. `waiters` must be a copy that the removals do not change. */
export const leaveAll = (
  state: LockState,
  waiters: ReadonlyArray<Claim>,
  removalOf: (claim: Claim) => Removal
): void => {
  for (const claim of waiters) {
    if (state.sessions.get(claim.session.hash) === undefined) continue
    const { departure, reply } = removalOf(claim)
    state.reply(claim.attempt, reply)
    state.leave(claim, departure)
  }
}

/** Removes all waiters of a session. Called when the session's client can no longer use a new grant. */
export const leaveQueues = (state: LockState, { firstClaim }: Session): void => {
  const waiters: Array<Claim> = []
  for (let claim = firstClaim; claim !== undefined; claim = claim.nextOfSession) {
    if (claim.phase === "waiting") waiters.push(claim)
  }
  leaveAll(state, waiters, () => sessionExpired)
}

const sessionExpired = { reply: { _tag: "SessionExpired" }, departure: { kind: "LockHeld" } } as const
