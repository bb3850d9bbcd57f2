/**
 * The rules for `Acquire`. The command either repeats an earlier request or creates a claim (a holder or waiter).
 *
 * A new claim joins the queue, and the lock is then granted to eligible waiters. A non-blocking claim that was not
 * granted is removed again.
 */
import { checkClaimLimits, checkSessionLimit } from "./Accounts.ts"
import type { Acquire, AlreadyDone, Deadlock, ModeConflict } from "./Commands.ts"
import { findCycle } from "./Deadlocks.ts"
import { endSession, leave } from "./Expiry.ts"
import { forceReleaseBlockers } from "./ForceRelease.ts"
import { enqueue, grant, wake } from "./Grants.ts"
import { lookUpRequest, recordRequest } from "./RequestDedup.ts"
import { alreadyDone } from "./RunKeys.ts"
import { hasGraceElapsed, openSession, rejectAsExpired } from "./Sessions.ts"
import {
  type Claim,
  claimOf,
  latestAttempt,
  limitOf,
  permitsOf,
  type RequestRecord,
  type Session,
  settle,
  settlePlain,
  type State
} from "./State.ts"
import { expiredGrantReply, grantedReply, lockHeldReply } from "./Views.ts"

export const acquire = (state: State, command: Acquire): void => {
  const isNew = command.implicitSession !== undefined && !state.sessions.has(command.session)
  const rejection = isNew ? checkSessionLimit(state, command.implicitSession!.account) : undefined
  if (rejection !== undefined) return settle(state, command.request, rejection)
  const session = sessionFor(state, command)
  if (session === undefined || session.hasClientLeft || hasGraceElapsed(state, session)) {
    const done = alreadyDone(state, command)
    if (done !== undefined) return settle(state, command.request, done)
    return rejectAsExpired(state, command.request, state.sessions.get(command.session))
  }
  acquireIn(state, session, command)
  // If the session has neither a grant nor a waiter, the client never learns its ID, so it ends.
  if (command.implicitSession !== undefined && session.claims.length === 0) endSession(state, session, "closed")
}

/** Returns the acquire's session, or undefined if the session has ended or is an implicit session of another lock. */
const sessionFor = (state: State, command: Acquire): Session | undefined => {
  const session = state.sessions.get(command.session)
  if (command.implicitSession === undefined) {
    return session?.origin === undefined || session.origin.lock === command.lock ? session : undefined
  }
  if (session === undefined) return openSession(state, command.session, command.implicitSession, command)
  // A duplicate may only join the claim that the original command created.
  const claim = claimOf(session, command.lock, command.owner)
  return claim !== undefined && latestAttempt(claim) === command.request ? session : undefined
}

const acquireIn = (state: State, session: Session, command: Acquire): void => {
  const known = lookUpRequest(session, command)
  if (typeof known === "string") return settlePlain(state, command.request, known)
  if (known?.outcome !== undefined) return replayOutcome(state, known, command)
  const claim = claimOf(session, command.lock, command.owner)
  const limit = limitFor(state, claim, command)
  const outcome = alreadyDone(state, command) ?? conflictOf(state, claim, command, limit)
  if (outcome !== undefined) {
    if (known === undefined) recordRequest(session, { command, claim: undefined, outcome })
    return settle(state, command.request, outcome)
  }
  const rejection = claim === undefined ? checkClaimLimits(state, session, command) : undefined
  if (rejection !== undefined) return settle(state, command.request, rejection)
  if (command.params.resize === true) resize(state, command.lock, limit!)
  if (claim !== undefined) return retry(state, claim, command)
  const entered = enqueue(state, session, command)
  if (command.params.resize === true && limit! > 1) entered.lock.isResized = true
  grant(state, entered.lock)
  if (entered.phase === "waiting" && !forceReleaseBlockers(state, entered)) {
    leave(state, entered, "LockHeld")
    wake(state)
    return settlePlain(state, command.request, "EndsOthers")
  }
  if (entered.phase === "waiting") waitOrLeave(state, entered, command)
}

/** Replays the original outcome for a repeated sequence number. If the grant is still held, this is a normal retry. */
const replayOutcome = (state: State, { claim, outcome }: RequestRecord, command: Acquire): void => {
  if (outcome === "Granted" && claim!.phase === "held") return retry(state, claim!, command)
  if (outcome === "Granted") return settle(state, command.request, expiredGrantReply(claim!))
  if (outcome === "LockHeld") return settle(state, command.request, lockHeldReply(state, command.lock))
  if (outcome === "WaitTimedOut") return settlePlain(state, command.request, "WaitTimedOut")
  settle(state, command.request, outcome as AlreadyDone | Deadlock | ModeConflict)
}

/**
 * Returns the permit limit that applies to this acquire. The first matching rule decides:
 *
 * - If the lock is idle or already has the requested limit, the requested limit applies.
 * - If either limit is 1, the limits conflict and the result is undefined.
 * - If the acquire sets `resize` and is not a duplicate, the requested limit applies.
 * - If the lock was resized earlier, its current limit applies. Otherwise the limits conflict.
 */
const limitFor = (state: State, claim: Claim | undefined, command: Acquire): number | undefined => {
  const lock = state.locks.get(command.lock)
  const own = limitOf(command.params)
  const isDuplicate = claim !== undefined && latestAttempt(claim) === command.request
  if (lock === undefined || lock.permits === own) return own
  if (lock.permits === 1 || own === 1) return undefined
  if (command.params.resize === true && !isDuplicate) return own
  return lock.isResized ? lock.permits : undefined
}

/**
 * Checks whether an acquire conflicts with the lock. It conflicts in three cases: its permit limit is incompatible with
 * the lock's, it takes more permits than the limit, or the same session and owner already use the lock in another mode
 * or with another run key.
 */
const conflictOf = (
  state: State,
  claim: Claim | undefined,
  command: Acquire,
  limit: number | undefined
): ModeConflict | undefined => {
  const { mode, runKey, take = 1 } = command.params
  const isSame = claim === undefined ||
    (claim.command.params.mode === mode && permitsOf(claim) === take && claim.command.params.runKey === runKey)
  if (limit !== undefined && take <= limit && isSame) return undefined
  const lock = state.locks.get(command.lock)
  const current = claim ?? lock?.claims[0] ?? { command }
  return { _tag: "ModeConflict", mode: current.command.params.mode, permits: lock?.permits ?? limit! }
}

/** Changes a semaphore's limit. Holders keep their permits, and waiters that need more than the limit are rejected. */
const resize = (state: State, name: string, permits: number): void => {
  const lock = state.locks.get(name)
  if (lock === undefined || permits === 1) return
  Object.assign(lock, { permits, isResized: true })
  for (const claim of lock.claims.filter(({ phase }) => phase === "waiting")) {
    // Removing an earlier waiter may have ended this waiter's session.
    if (claim.phase !== "waiting" || permitsOf(claim) <= permits) continue
    const conflict: ModeConflict = { _tag: "ModeConflict", mode: claim.command.params.mode, permits }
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
const retry = (state: State, claim: Claim, command: Acquire): void => {
  const isDuplicate = latestAttempt(claim) === command.request
  if (isDuplicate && claim.phase === "waiting") return
  if (!isDuplicate) join(state, claim, command)
  if (claim.phase === "held") return settle(state, command.request, grantedReply(claim, state.time))
  claim.holding = command.params.holding ?? claim.holding
  waitOrLeave(state, claim, command)
}

/**
 * Attaches a retried acquire to the existing waiter or holder. For a waiter, the retry replaces the previous attempt.
 * For a holder, both attempts share the grant.
 */
const join = (state: State, claim: Claim, command: Acquire): void => {
  if (claim.phase === "waiting") {
    settlePlain(state, latestAttempt(claim), "Superseded")
    claim.attempts = [command.request]
    return recordRequest(claim.session, { command, claim, outcome: undefined })
  }
  claim.attempts = [...claim.attempts.filter((attempt) => attempt !== command.request), command.request]
  if (claim.attempts.length > attemptsMax) {
    claim.attempts = [command.request]
    claim.isPinned = true
  }
  recordRequest(claim.session, { command, claim, outcome: "Granted" })
}

const attemptsMax = 9

const waitOrLeave = (state: State, claim: Claim, command: Acquire): void => {
  claim.deadline = state.time + command.waitMs
  const circle = command.waitMs > 0 && command.params.holding !== undefined ? findCycle(state, claim) : undefined
  if (circle !== undefined) {
    const deadlock: Deadlock = { _tag: "Deadlock", circle }
    leave(state, claim, deadlock)
    wake(state)
    return settle(state, command.request, deadlock)
  }
  if (command.waitMs > 0) return
  leave(state, claim, "LockHeld")
  // This claim may have been blocking the claims behind it. Grant them first, so that the reply shows the resulting
  // state of the lock.
  wake(state)
  settle(state, command.request, lockHeldReply(state, command.lock))
}
