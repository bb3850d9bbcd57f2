/**
 * Rules for opening, renewing and ending sessions.
 *
 * A renewal restarts the TTL of a live session, and never revives an ended session. A renewal moves the expiry earlier
 * only if it changes the TTL. When a client starts a minimum hold, its session lasts for one more TTL but can no longer
 * be used.
 */
import { checkSessionLimit } from "./Accounts.ts"
import type { Acquire, OpenSession, SessionCommand } from "./Commands.ts"
import { endSession, free, leaveQueues } from "./Expiry.ts"
import { noticesFor } from "./ForceRelease.ts"
import { mustExpire } from "./LossNotifications.ts"
import { isStale } from "./RequestDedup.ts"
import { type Session, settle, settlePlain, type State } from "./State.ts"
import { leaseOf } from "./Views.ts"

export const openSession = (
  state: State,
  id: string,
  { account, label, notices = false, ttlMs }: Pick<OpenSession, "account" | "label" | "notices" | "ttlMs">,
  origin: Acquire | undefined
): Session => {
  const session: Session = {
    id,
    creationOrder: ++state.createdCount,
    ttlMs,
    label,
    account,
    supportsNotices: notices,
    revocation: undefined,
    hasClientLeft: false,
    lost: [],
    origin,
    deadline: state.time + ttlMs,
    claims: [],
    dedup: { seqDone: -1, requests: new Map(), released: [] }
  }
  state.sessions.set(id, session)
  return session
}

/** Opens a session. If the session already exists, the command is a duplicate and changes nothing. */
export const open = (state: State, command: OpenSession): void => {
  const existing = state.sessions.get(command.session)
  const rejection = existing === undefined ? checkSessionLimit(state, command.account) : undefined
  if (rejection !== undefined) return settle(state, command.request, rejection)
  const session = existing ?? openSession(state, command.session, command, undefined)
  settle(state, command.request, { _tag: "SessionOpened", ...leaseOf(session, state.time) })
}

export const renew = (state: State, command: SessionCommand): void => {
  const { account, leaves = false, request, session: id } = command
  const session = state.sessions.get(id)
  if (session === undefined || hasGraceElapsed(state, session) || (session.hasClientLeft && !leaves)) {
    return rejectAsExpired(state, request, session)
  }
  session.account ??= account
  if (!session.hasClientLeft) extendLease(state, session, command)
  if (session.hasClientLeft) {
    leaveQueues(state, session)
    // A run key excludes a minimum hold.
    for (const claim of session.claims) if (claim.command.params.runKey !== undefined) free(state, claim)
    if (session.claims.length === 0) {
      endSession(state, session, "closed")
      return settlePlain(state, request, "SessionExpired")
    }
  }
  if (mustExpire(session)) return settle(state, request, { _tag: "SessionExpired", lives: "taken-back" })
  const notices = noticesFor(state, session)
  const noticeFields = notices.length === 0 && session.revocation === undefined ? {} : { notices }
  settle(state, request, { _tag: "SessionRenewed", ...leaseOf(session, state.time), ...noticeFields })
}

const extendLease = (state: State, session: Session, command: SessionCommand): void => {
  const { leaves = false, ttlMs } = command
  if ((leaves || ttlMs !== undefined) && !isStale(session, command)) {
    if (ttlMs !== undefined) session.ttlMs = ttlFor(session, ttlMs)
    session.hasClientLeft = leaves
  }
  session.deadline = state.time + session.ttlMs
}

/**
 * Returns the TTL that results from a requested change. A session with several holders or waiters cannot shorten its
 * TTL, and a revoked session cannot extend it.
 */
export const ttlFor = (session: Session, ttlMs: number): number => {
  if (ttlMs === Infinity && session.claims.length === 0) return session.ttlMs
  const isShorter = ttlMs < session.ttlMs
  return (isShorter ? session.claims.length < 2 : session.revocation === undefined) ? ttlMs : session.ttlMs
}

/** Whether the grace period of the session's revocation has fully elapsed. */
export const hasGraceElapsed = ({ time }: State, { revocation }: Session): boolean =>
  revocation !== undefined && revocation.until < time

/** Rejects a request whose session is unknown, revoked, or bound to another lock. */
export const rejectAsExpired = (state: State, request: string, session: Session | undefined): void => {
  if (session === undefined || session.hasClientLeft) return settlePlain(state, request, "SessionExpired")
  const lives = hasGraceElapsed(state, session) ? "taken-back" : "for-another-lock"
  settle(state, request, { _tag: "SessionExpired", lives })
}

/** Ends a session. The command is idempotent: the reply is the same if the session has already ended. */
export const end = (state: State, { request, session: id }: SessionCommand): void => {
  const session = state.sessions.get(id)
  if (session !== undefined) endSession(state, session, "closed")
  settlePlain(state, request, "SessionEnded")
}
