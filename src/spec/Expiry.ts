/**
 * The rules for ending sessions and claims (holders and waiters): by expiry, on request, or after a disconnect.
 *
 * Nothing ends early, and nothing that has ended is revived. If several claims end together, all are removed before any
 * of their locks is granted again.
 */
import { recordLoss } from "./LossNotifications.ts"
import { forget, recordOutcome } from "./RequestDedup.ts"
import { consumeChangeRevision, consumeRemovalRevision } from "./Revisions.ts"
import {
  type Claim,
  isOpeningSession,
  latestAttempt,
  type Outcome,
  type Session,
  settle,
  settlePlain,
  type State
} from "./State.ts"

/**
 * Ends every session and claim whose deadline is before the current time, in deadline order and then creation order. A
 * deadline equal to the current time has not passed yet: timestamps are rounded down, so up to one millisecond may
 * remain.
 */
export const expireOverdue = (state: State): void => {
  for (let due = firstDue(state); due !== undefined; due = firstDue(state)) {
    if ("dedup" in due) endSession(state, due, due.hasClientLeft ? "closed" : "expired")
    else endClaim(state, due)
  }
}

export const sessionsAndClaims = (state: State): ReadonlyArray<Session | Claim> => [
  ...state.sessions.values(),
  ...[...state.locks.values()].flatMap(({ claims }) => claims)
]

const firstDue = (state: State): Session | Claim | undefined =>
  sessionsAndClaims(state)
    .filter(({ deadline }) => deadline < state.time)
    .reduce<Session | Claim | undefined>(
      (first, one) => first === undefined || isBefore(one, first) ? one : first,
      undefined
    )

const isBefore = (one: Session | Claim, other: Session | Claim): boolean =>
  one.deadline < other.deadline || (one.deadline === other.deadline && one.creationOrder < other.creationOrder)

const endClaim = (state: State, claim: Claim): void => {
  switch (claim.phase) {
    case "waiting":
      settlePlain(state, latestAttempt(claim), "WaitTimedOut")
      return leave(state, claim, "WaitTimedOut")
    case "held":
      return expire(state, claim)
    case "delayed":
      return free(state, claim)
    case "over":
      // An ended claim belongs to no lock, so it is never due.
  }
}

/**
 * Expires a grant that was not released, and starts its lock-delay. During the delay, the grant's permits stay taken
 * although the lock has no holder. There is no delay if the client had already finished with the lock (minimum hold).
 */
export const expire = (state: State, claim: Claim): void => {
  recordLoss(state, claim)
  if (claim.command.params.lockDelayMs <= 0 || claim.session.hasClientLeft) return free(state, claim)
  detach(state, claim)
  consumeChangeRevision(state)
  claim.phase = "delayed"
  claim.deadline = state.time + claim.command.params.lockDelayMs
}

/** Removes a holder, waiter or lock-delay from its lock. A later call of `wake` grants the lock to its waiters. */
export const free = (state: State, claim: Claim): void => {
  consumeRemovalRevision(state, claim)
  detach(state, claim)
  claim.phase = "over"
  claim.lock.claims = claim.lock.claims.filter((other) => other !== claim)
  state.left.push(claim.lock)
}

/**
 * Removes a holder or waiter from its session. If the session is now empty, it ends in two cases: it has no expiry, or
 * it was kept only for a minimum hold.
 */
const detach = ({ sessions }: State, claim: Claim): void => {
  const { session } = claim
  if (!session.claims.includes(claim)) return
  session.claims = session.claims.filter((other) => other !== claim)
  if ((session.ttlMs === Infinity || session.hasClientLeft) && session.claims.length === 0) sessions.delete(session.id)
}

/** Removes a waiter from the queue without granting the lock, and records the outcome for duplicate requests. */
export const leave = (state: State, claim: Claim, outcome: Exclude<Outcome, "Granted">): void => {
  recordOutcome(claim, outcome)
  withdraw(state, claim)
}

/**
 * Removes all waiters of a session whose client can no longer use a new grant. Removing one waiter may end the session,
 * which also removes the remaining waiters.
 */
export const leaveQueues = (state: State, session: Session): void => {
  for (const claim of session.claims.filter(({ phase }) => phase === "waiting")) {
    if (claim.phase !== "waiting") continue
    settlePlain(state, latestAttempt(claim), "SessionExpired")
    leave(state, claim, "LockHeld")
  }
}

/**
 * Removes a holder or waiter. If its acquire created an implicit session, the session ends too, because the client will
 * never learn the session ID.
 */
const withdraw = (state: State, claim: Claim): void => {
  free(state, claim)
  if (isOpeningSession(claim)) endSession(state, claim.session, "closed")
}

/** Ends a session with all its grants and waiters. If the client itself ends the session, there is no lock-delay. */
export const endSession = (state: State, session: Session, how: "expired" | "closed"): void => {
  if (!state.sessions.delete(session.id)) return
  for (const claim of session.claims) {
    if (claim.phase === "waiting") settlePlain(state, latestAttempt(claim), "SessionExpired")
    if (claim.phase === "held" && how === "expired") expire(state, claim)
    else free(state, claim)
  }
}

/**
 * Withdraws one acquire attempt whose client has disconnected. If the attempt is still waiting, it leaves the queue. If
 * the attempt was granted, the grant ends. The exception is a grant that was also returned to another attempt, since
 * the client may be using it.
 *
 * Returns true if the waiter or grant was removed. Its deduplication records are then removed too.
 */
export const withdrawAttempt = (state: State, claim: Claim, attempt: string): boolean => {
  const others = claim.attempts.filter((other) => other !== attempt)
  if (others.length === claim.attempts.length) return false
  if (others.length > 0 || claim.isPinned) {
    claim.attempts = others.length > 0 ? others : [noAttempt]
    return false
  }
  if (claim.phase === "waiting") settle(state, attempt, { _tag: "Abandoned", withdrawn: true })
  forget(claim)
  withdraw(state, claim)
  return true
}

/** A placeholder attempt ID that matches no request. */
const noAttempt = ""
