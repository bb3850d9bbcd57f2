/**
 * The rules for `Acquire`. The command either repeats an earlier request or creates a claim (a holder or waiter).
 *
 * A new claim joins the queue, and the lock is then granted to eligible waiters. A non-blocking claim that was not
 * granted is removed again.
 */
import { noMoreClaims, noMoreSessions } from "./Accounts.ts"
import type { Acquire, Deadlock, ModeConflict } from "./Commands.ts"
import { circleOf } from "./Deadlocks.ts"
import { endSession, leave } from "./Expiry.ts"
import { takeBackFor } from "./ForceRelease.ts"
import { enqueue, grant, wake } from "./Grants.ts"
import { recall, remember } from "./RequestDedup.ts"
import { isOver, openSession, refuse } from "./Sessions.ts"
import {
  type Claim,
  claimOf,
  latestAttempt,
  limitOf,
  type Remembered,
  type Session,
  settle,
  settlePlain,
  type State,
  takeOf
} from "./State.ts"
import { grantedBeforeFact, grantedFact, lockHeldFact } from "./Views.ts"

export const acquire = (state: State, asked: Acquire): void => {
  const isNew = asked.mint !== undefined && !state.sessions.has(asked.session)
  const refusal = isNew ? noMoreSessions(state, asked.mint!.account) : undefined
  if (refusal !== undefined) return settle(state, asked.request, refusal)
  const session = sessionFor(state, asked)
  if (session === undefined || session.isLeft || isOver(state, session)) {
    return refuse(state, asked.request, state.sessions.get(asked.session))
  }
  acquireIn(state, session, asked)
  // If the session has neither a grant nor a waiter, the client never learns its ID, so it ends.
  if (asked.mint !== undefined && session.claims.length === 0) endSession(state, session, "closed")
}

/** Returns the acquire's session, or undefined if the session has ended or is an implicit session of another lock. */
const sessionFor = (state: State, asked: Acquire): Session | undefined => {
  const session = state.sessions.get(asked.session)
  if (asked.mint === undefined) {
    return session?.mint === undefined || session.mint.lock === asked.lock ? session : undefined
  }
  if (session === undefined) return openSession(state, asked.session, asked.mint, asked)
  // A duplicate may only join the claim that the original command created.
  const claim = claimOf(session, asked.lock, asked.owner)
  return claim !== undefined && latestAttempt(claim) === asked.request ? session : undefined
}

const acquireIn = (state: State, session: Session, asked: Acquire): void => {
  const known = recall(session, asked)
  if (typeof known === "string") return settlePlain(state, asked.request, known)
  if (known?.outcome !== undefined) return again(state, known, asked)
  const claim = claimOf(session, asked.lock, asked.owner)
  const limit = limitFor(state, claim, asked)
  const conflict = conflictOf(state, claim, asked, limit)
  if (conflict !== undefined) {
    if (known === undefined) remember(session, { asked, claim: undefined, outcome: conflict })
    return settle(state, asked.request, conflict)
  }
  const refusal = claim === undefined ? noMoreClaims(state, session, asked) : undefined
  if (refusal !== undefined) return settle(state, asked.request, refusal)
  if (asked.wish.resize === true) resize(state, asked.lock, limit!)
  if (claim !== undefined) return retry(state, claim, asked)
  const entered = enqueue(state, session, asked)
  if (asked.wish.resize === true && limit! > 1) entered.lock.isResized = true
  grant(state, entered.lock)
  if (entered.phase === "waiting" && !takeBackFor(state, entered)) {
    leave(state, entered, "LockHeld")
    wake(state)
    return settlePlain(state, asked.request, "EndsOthers")
  }
  if (entered.phase === "waiting") waitOrLeave(state, entered, asked)
}

/** Replays the original outcome for a repeated sequence number. If the grant is still held, this is a normal retry. */
const again = (state: State, { claim, outcome }: Remembered, asked: Acquire): void => {
  if (outcome === "Granted" && claim!.phase === "held") return retry(state, claim!, asked)
  if (outcome === "Granted") return settle(state, asked.request, grantedBeforeFact(claim!))
  if (outcome === "LockHeld") return settle(state, asked.request, lockHeldFact(state, asked.lock))
  if (outcome === "WaitTimedOut") return settlePlain(state, asked.request, "WaitTimedOut")
  settle(state, asked.request, outcome as Deadlock | ModeConflict)
}

/**
 * Returns the permit limit that applies to this acquire, or undefined if its limit conflicts with the lock's.
 *
 * The acquire's limit applies if the lock is idle or has the same limit, or if the acquire sets `resize`. Otherwise the
 * lock's limit applies if the lock was resized. A limit never changes from or to 1.
 */
const limitFor = (state: State, claim: Claim | undefined, asked: Acquire): number | undefined => {
  const lock = state.locks.get(asked.lock)
  const own = limitOf(asked.wish)
  const isCopy = claim !== undefined && latestAttempt(claim) === asked.request
  if (lock === undefined || lock.permits === own) return own
  if (lock.permits === 1 || own === 1) return undefined
  if (asked.wish.resize === true && !isCopy) return own
  return lock.isResized ? lock.permits : undefined
}

/**
 * The acquire conflicts with the lock if no limit applies, if it takes more than the limit, or if this (session, owner)
 * already holds or waits for the lock in another mode.
 */
const conflictOf = (
  state: State,
  claim: Claim | undefined,
  asked: Acquire,
  limit: number | undefined
): ModeConflict | undefined => {
  const { mode, take = 1 } = asked.wish
  const isSame = claim === undefined || (claim.asked.wish.mode === mode && takeOf(claim) === take)
  if (limit !== undefined && take <= limit && isSame) return undefined
  const lock = state.locks.get(asked.lock)
  const present = claim ?? lock?.claims[0] ?? { asked }
  return { _tag: "ModeConflict", mode: present.asked.wish.mode, permits: lock?.permits ?? limit! }
}

/** Changes a semaphore's limit. Holders keep their permits, and waiters that need more than the limit are rejected. */
const resize = (state: State, name: string, permits: number): void => {
  const lock = state.locks.get(name)
  if (lock === undefined || permits === 1) return
  Object.assign(lock, { permits, isResized: true })
  for (const claim of lock.claims.filter(({ phase }) => phase === "waiting")) {
    // Removing an earlier waiter may have ended this waiter's session.
    if (claim.phase !== "waiting" || takeOf(claim) <= permits) continue
    const conflict: ModeConflict = { _tag: "ModeConflict", mode: claim.asked.wish.mode, permits }
    settle(state, latestAttempt(claim), conflict)
    leave(state, claim, conflict)
  }
  grant(state, lock)
  wake(state)
}

/**
 * Handles a retried acquire. The claim keeps its queue position and parameters; only the attempt ID, the wait deadline
 * and `holding` are updated.
 */
const retry = (state: State, claim: Claim, asked: Acquire): void => {
  const isCopy = latestAttempt(claim) === asked.request
  if (isCopy && claim.phase === "waiting") return
  if (!isCopy) join(state, claim, asked)
  if (claim.phase === "held") return settle(state, asked.request, grantedFact(claim, state.time))
  claim.keeps = asked.wish.holding ?? claim.keeps
  waitOrLeave(state, claim, asked)
}

/** Adds a retry to an existing claim. The retry replaces a waiting attempt, or receives the existing grant. */
const join = (state: State, claim: Claim, asked: Acquire): void => {
  if (claim.phase === "waiting") {
    settlePlain(state, latestAttempt(claim), "Superseded")
    claim.attempts = [asked.request]
    return remember(claim.session, { asked, claim, outcome: undefined })
  }
  claim.attempts = [...claim.attempts.filter((attempt) => attempt !== asked.request), asked.request]
  if (claim.attempts.length > attemptsMax) {
    claim.attempts = [asked.request]
    claim.isPinned = true
  }
  remember(claim.session, { asked, claim, outcome: "Granted" })
}

const attemptsMax = 9

const waitOrLeave = (state: State, claim: Claim, asked: Acquire): void => {
  claim.deadline = state.time + asked.waitMs
  const circle = asked.waitMs > 0 && asked.wish.holding !== undefined ? circleOf(state, claim) : undefined
  if (circle !== undefined) {
    const deadlock: Deadlock = { _tag: "Deadlock", circle }
    leave(state, claim, deadlock)
    wake(state)
    return settle(state, asked.request, deadlock)
  }
  if (asked.waitMs > 0) return
  leave(state, claim, "LockHeld")
  // This claim may have been blocking the claims behind it. Grant them first, so that the reply shows the resulting
  // state of the lock.
  wake(state)
  settle(state, asked.request, lockHeldFact(state, asked.lock))
}
