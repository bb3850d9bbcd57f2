/**
 * How claims and sessions end: by expiry, at the client's request, or by a disconnect.
 *
 * Nothing ends early, and nothing that has ended is revived. Claims that end together all end before any of their locks
 * is granted again.
 */
import { lose } from "./LossNotifications.ts"
import { forget, tellOutcome } from "./RequestDedup.ts"
import { modified, removed } from "./Revisions.ts"
import {
  type Claim,
  isMinting,
  latestAttempt,
  type Outcome,
  type Session,
  settle,
  settlePlain,
  type State
} from "./State.ts"

/**
 * Ends everything whose deadline is before the current time, in deadline order and then creation order. Timestamps are
 * rounded down, so up to one millisecond may remain at the deadline itself.
 */
export const endWhatIsDue = (state: State): void => {
  for (let due = firstDue(state); due !== undefined; due = firstDue(state)) {
    if ("memory" in due) endSession(state, due, due.isLeft ? "closed" : "expired")
    else endClaim(state, due)
  }
}

export const mortals = (state: State): ReadonlyArray<Session | Claim> => [
  ...state.sessions.values(),
  ...[...state.locks.values()].flatMap(({ claims }) => claims)
]

const firstDue = (state: State): Session | Claim | undefined =>
  mortals(state)
    .filter(({ deadline }) => deadline < state.time)
    .reduce<Session | Claim | undefined>(
      (first, one) => first === undefined || isBefore(one, first) ? one : first,
      undefined
    )

const isBefore = (one: Session | Claim, other: Session | Claim): boolean =>
  one.deadline < other.deadline || (one.deadline === other.deadline && one.born < other.born)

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
 * Expires an unreleased grant. During the lock-delay it keeps its permits but has no holder. The delay is skipped if
 * the client has left the session.
 */
export const expire = (state: State, claim: Claim): void => {
  lose(state, claim)
  if (claim.asked.wish.lockDelayMs <= 0 || claim.session.isLeft) return free(state, claim)
  detach(state, claim)
  modified(state)
  claim.phase = "delayed"
  claim.deadline = state.time + claim.asked.wish.lockDelayMs
}

/** Removes a claim of any phase. `wake` then grants the lock to its waiters. */
export const free = (state: State, claim: Claim): void => {
  removed(state, claim)
  detach(state, claim)
  claim.phase = "over"
  claim.lock.claims = claim.lock.claims.filter((other) => other !== claim)
  state.left.push(claim.lock)
}

/** A session without expiry, or whose client has left, ends with its last claim. */
const detach = ({ sessions }: State, claim: Claim): void => {
  const { session } = claim
  if (!session.claims.includes(claim)) return
  session.claims = session.claims.filter((other) => other !== claim)
  if ((session.ttlMs === Infinity || session.isLeft) && session.claims.length === 0) sessions.delete(session.id)
}

/** Removes a waiter without a grant. */
export const leave = (state: State, claim: Claim, outcome: Exclude<Outcome, "Granted">): void => {
  tellOutcome(claim, outcome)
  withdraw(state, claim)
}

/** Removes the waiters, whose grants no client would use. Removing the first may end the session and the others. */
export const leaveQueues = (state: State, session: Session): void => {
  for (const claim of session.claims.filter(({ phase }) => phase === "waiting")) {
    if (claim.phase !== "waiting") continue
    settlePlain(state, latestAttempt(claim), "SessionExpired")
    leave(state, claim, "LockHeld")
  }
}

/** If the withdrawn attempt created the session, the session ends too: its client never learns the ID. */
const withdraw = (state: State, claim: Claim): void => {
  free(state, claim)
  if (isMinting(claim)) endSession(state, claim.session, "closed")
}

/** All grants and waiters of a session end with it. If the client itself ends the session, there is no lock-delay. */
export const endSession = (state: State, session: Session, how: "expired" | "closed"): void => {
  if (!state.sessions.delete(session.id)) return
  for (const claim of session.claims) {
    if (claim.phase === "waiting") settlePlain(state, latestAttempt(claim), "SessionExpired")
    if (claim.phase === "held" && how === "expired") expire(state, claim)
    else free(state, claim)
  }
}

/**
 * Withdraws one attempt after a disconnect. A waiter leaves if this is its latest attempt. A grant ends only if no
 * other attempt was answered with it, because that attempt's client may rely on it. Returns whether the claim was
 * removed, in which case it leaves no trace.
 */
export const takeBack = (state: State, claim: Claim, attempt: string): boolean => {
  const others = claim.attempts.filter((other) => other !== attempt)
  if (others.length === claim.attempts.length) return false
  if (others.length > 0 || claim.isPinned) {
    claim.attempts = others.length > 0 ? others : [nobody]
    return false
  }
  if (claim.phase === "waiting") settle(state, attempt, { _tag: "Abandoned", withdrawn: true })
  forget(claim)
  withdraw(state, claim)
  return true
}

/** No request has this ID. */
const nobody = ""
