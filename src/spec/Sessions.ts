/**
 * Opening, renewing and ending sessions.
 *
 * A renewal restarts the TTL of a live session, and never revives an ended one. Only a renewal with a different TTL can
 * shorten a session. After its client has left, a session lasts for one more TTL, but the client can no longer use it.
 */
import { noMoreSessions } from "./Accounts.ts"
import type { Acquire, OfSession, OpenSession } from "./Commands.ts"
import { endSession, leaveQueues } from "./Expiry.ts"
import { noticesTo } from "./ForceRelease.ts"
import { isDisowned } from "./LossNotifications.ts"
import { isStale } from "./RequestDedup.ts"
import { type Session, settle, settlePlain, type State } from "./State.ts"
import { leaseOf } from "./Views.ts"

export const openSession = (
  state: State,
  id: string,
  { account, label, notices = false, ttlMs }: Pick<OpenSession, "account" | "label" | "notices" | "ttlMs">,
  mint: Acquire | undefined
): Session => {
  const session: Session = {
    id,
    born: ++state.births,
    ttlMs,
    label,
    account,
    hears: notices,
    takenBack: undefined,
    isLeft: false,
    lost: [],
    mint,
    deadline: state.time + ttlMs,
    claims: [],
    memory: { seqDone: -1, requests: new Map(), released: [] }
  }
  state.sessions.set(id, session)
  return session
}

/** Opens a session. If the session already exists, the command is a duplicate and changes nothing. */
export const open = (state: State, asked: OpenSession): void => {
  const living = state.sessions.get(asked.session)
  const refusal = living === undefined ? noMoreSessions(state, asked.account) : undefined
  if (refusal !== undefined) return settle(state, asked.request, refusal)
  const session = living ?? openSession(state, asked.session, asked, undefined)
  settle(state, asked.request, { _tag: "SessionOpened", ...leaseOf(session, state.time) })
}

export const renew = (state: State, asked: OfSession): void => {
  const { account, leaves = false, request, session: id } = asked
  const session = state.sessions.get(id)
  if (session === undefined || isOver(state, session) || (session.isLeft && !leaves)) {
    return refuse(state, request, session)
  }
  session.account ??= account
  if (!session.isLeft) prolong(state, session, asked)
  if (session.isLeft) {
    leaveQueues(state, session)
    if (session.claims.length === 0) {
      endSession(state, session, "closed")
      return settlePlain(state, request, "SessionExpired")
    }
  }
  if (isDisowned(session)) return settle(state, request, { _tag: "SessionExpired", lives: "taken-back" })
  const notices = noticesTo(state, session)
  const told = notices.length === 0 && session.takenBack === undefined ? {} : { notices }
  settle(state, request, { _tag: "SessionRenewed", ...leaseOf(session, state.time), ...told })
}

const prolong = (state: State, session: Session, asked: OfSession): void => {
  const { leaves = false, ttlMs } = asked
  if ((leaves || ttlMs !== undefined) && !isStale(session, asked)) {
    if (ttlMs !== undefined) session.ttlMs = ttlFor(session, ttlMs)
    session.isLeft = leaves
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
  return (isShorter ? session.claims.length < 2 : session.takenBack === undefined) ? ttlMs : session.ttlMs
}

/** Whether the grace period of the session's revocation has fully elapsed. */
export const isOver = ({ time }: State, { takenBack }: Session): boolean =>
  takenBack !== undefined && takenBack.until < time

/** Rejects a request whose session is unknown, revoked, or bound to another lock. */
export const refuse = (state: State, request: string, session: Session | undefined): void => {
  if (session === undefined || session.isLeft) return settlePlain(state, request, "SessionExpired")
  const lives = isOver(state, session) ? "taken-back" : "for-another-lock"
  settle(state, request, { _tag: "SessionExpired", lives })
}

/** Ends a session. The command is idempotent: the reply is the same if the session has already ended. */
export const end = (state: State, { request, session: id }: OfSession): void => {
  const session = state.sessions.get(id)
  if (session !== undefined) endSession(state, session, "closed")
  settlePlain(state, request, "SessionEnded")
}
