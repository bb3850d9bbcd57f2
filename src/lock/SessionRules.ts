/**
 * Rules for opening, renewing and ending sessions.
 */
import { assignAccount, checkSessionLimit } from "./AccountRules.ts"
import { leaveQueues } from "./BulkWaiterRemoval.ts"
import type { Claim } from "./Claim.ts"
import { noticesForSession } from "./ForceReleaseRules.ts"
import { type EndSession, isPlainRenewal, type OpenSession, type RenewSession } from "./LockCommand.ts"
import type { LockState } from "./LockState.ts"
import { mustExpireToNotify } from "./LossNotifications.ts"
import { expiredReply, lease } from "./ReplyBuilders.ts"
import type { Session } from "./Session.ts"

export const openSession = (state: LockState, command: OpenSession): void => {
  const { account, notices = false, request, session } = command
  const living = state.sessions.get(session)
  const rejection = living === undefined && account !== undefined && checkSessionLimit(state, account)
  if (rejection) return state.reply(request, rejection)
  const opened = living ?? state.openSession(session, command)
  if (living === undefined) opened.supportsNotices = notices
  state.reply(request, { _tag: "SessionOpened", ...lease(opened, state.time) })
}

export const renewSession = (state: LockState, command: RenewSession): void => {
  const { account, leaves = false, request, session } = command
  const living = state.sessions.get(session)
  // Only a copy of the renewal that started the minimum hold is accepted after the client has left.
  if (living === undefined || living.isOver(state.time) || (living.hasClientLeft && !leaves)) {
    return state.reply(request, expiredReply(state, session))
  }
  if (account !== undefined && living.use === undefined) assignAccount(state, living, account)
  if (!living.hasClientLeft) extend(state, living, command)
  if (living.hasClientLeft && !retainOnlyGrants(state, living)) {
    return state.reply(request, expiredReply(state, session))
  }
  if (mustExpireToNotify(living)) return state.reply(request, { _tag: "SessionExpired", lives: "taken-back" })
  state.reply(request, {
    _tag: "SessionRenewed",
    ...lease(living, state.time),
    ...noticesForSession(state, living)
  })
}

/**
 * Removes the waiters of a session whose client has finished (minimum hold), and ends the session if it holds no locks.
 * A grant with a run key ends too, because its run can no longer complete. Returns whether the session still exists.
 */
const retainOnlyGrants = (state: LockState, session: Session): boolean => {
  leaveQueues(state, session)
  const runs: Array<Claim> = []
  for (let claim = session.firstClaim; claim !== undefined; claim = claim.nextOfSession) {
    if (claim.params.runKey !== undefined) runs.push(claim)
  }
  for (const claim of runs) state.end(claim, "session-ended")
  if (session.firstClaim === undefined) state.endSession(session, "closed")
  return session.firstClaim !== undefined
}

const extend = (state: LockState, session: Session, command: RenewSession): void => {
  const { leaves = false, ttlMs } = command
  // A delayed duplicate must not undo the client's later changes.
  if (!isPlainRenewal(command) && state.recall(session, command) !== "Stale") {
    if (ttlMs !== undefined) state.changing(session).ttlMs = ttlFor(session, ttlMs)
    state.changing(session).hasClientLeft = leaves
  }
  state.restartTtl(session)
}

/**
 * Returns the TTL that a session gets when a renewal requests a new TTL. Two restrictions apply:
 *
 * - A session with several grants or waiters cannot shorten its TTL, because its other locks rely on the current TTL.
 * - A revoked session cannot extend its TTL, because the caller that revoked it was promised a latest end time.
 */
export const ttlFor = ({ firstClaim, lastClaim, revocation, ttlMs }: Session, requested: number): number => {
  // A session without locks must keep an expiry.
  if (requested === Infinity && firstClaim === undefined) return ttlMs
  const ttl = firstClaim === lastClaim ? requested : Math.max(ttlMs, requested)
  return revocation === undefined ? ttl : Math.min(ttlMs, ttl)
}

// Idempotent: the reply is the same if the session has already ended.
export const endSession = (state: LockState, { request, session }: EndSession): void => {
  const living = state.sessions.get(session)
  if (living !== undefined) state.endSession(living, "closed")
  state.reply(request, { _tag: "SessionEnded" })
}
