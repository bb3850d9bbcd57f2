/**
 * The rules of sessions: to open one, to renew it, and to end it.
 */
import { giveTo, noMoreSessions } from "./AccountRules.ts"
import { noticesTo } from "./FreeRules.ts"
import { leaveQueues } from "./Leaving.ts"
import { type EndSession, isPlainRenewal, type OpenSession, type RenewSession } from "./LockCommand.ts"
import { expiredReply, lease } from "./LockFacts.ts"
import type { LockState } from "./LockState.ts"
import { isDisowned } from "./Losses.ts"
import type { Session } from "./Session.ts"

export const openSession = (state: LockState, command: OpenSession): void => {
  const { account, notices = false, request, session } = command
  const living = state.sessions.get(session)
  const refusal = living === undefined && account !== undefined && noMoreSessions(state, account)
  if (refusal) return state.reply(request, refusal)
  const opened = living ?? state.openSession(session, command)
  if (living === undefined) opened.hears = notices
  state.reply(request, { _tag: "SessionOpened", ...lease(opened, state.time) })
}

export const renewSession = (state: LockState, command: RenewSession): void => {
  const { account, leaves = false, request, session } = command
  const living = state.sessions.get(session)
  // Only a copy of the renewal by which its client has left gets an answer again.
  if (living === undefined || living.isOver(state.time) || (living.isLeft && !leaves)) {
    return state.reply(request, expiredReply(state, session))
  }
  if (account !== undefined && living.use === undefined) giveTo(state, living, account)
  if (!living.isLeft) prolong(state, living, command)
  if (living.isLeft && !keepsAnything(state, living)) return state.reply(request, expiredReply(state, session))
  if (isDisowned(living)) return state.reply(request, { _tag: "SessionExpired", lives: "taken-back" })
  state.reply(request, { _tag: "SessionRenewed", ...lease(living, state.time), ...noticesTo(state, living) })
}

/** A session whose client has left is only there for the locks that stay taken. */
const keepsAnything = (state: LockState, session: Session): boolean => {
  leaveQueues(state, session)
  if (session.firstClaim === undefined) state.endSession(session, "closed")
  return session.firstClaim !== undefined
}

const prolong = (state: LockState, session: Session, command: RenewSession): void => {
  const { leaves = false, ttlMs } = command
  // A late copy must not undo what its client has asked for since.
  if (!isPlainRenewal(command) && state.recall(session, command) !== "Stale") {
    if (ttlMs !== undefined) state.changing(session).ttlMs = ttlFor(session, ttlMs)
    state.changing(session).isLeft = leaves
  }
  state.restartTtl(session)
}

/**
 * The TTL that counts when this one is asked for; the reply says it. The other locks of a session keep what they were
 * promised, so only a session with one lock gets a shorter TTL. A session that is taken back gets no longer TTL,
 * because the other side was told how long it lasts at most.
 */
export const ttlFor = ({ firstClaim, lastClaim, takenBack, ttlMs }: Session, asked: number): number => {
  // A session lasts without an end only for the sake of its locks.
  if (asked === Infinity && firstClaim === undefined) return ttlMs
  const ttl = firstClaim === lastClaim ? asked : Math.max(ttlMs, asked)
  return takenBack === undefined ? ttl : Math.min(ttlMs, ttl)
}

// If the session is gone already, the reply is the same: it has ended.
export const endSession = (state: LockState, { request, session }: EndSession): void => {
  const living = state.sessions.get(session)
  if (living !== undefined) state.endSession(living, "closed")
  state.reply(request, { _tag: "SessionEnded" })
}
