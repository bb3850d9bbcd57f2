/**
 * Rules for the `Acquire` command (see `docs/reference/semantics.md`). An acquire is first classified as a duplicate, a
 * retry, a conflict or a new request. It is then granted, queued or rejected.
 *
 * A new request always joins the lock's queue. Waiters are then granted the lock from the head of the queue, until one
 * conflicts with the holders. A non-blocking request that is still queued is removed. Locks are therefore granted in
 * only one place, and no request overtakes another.
 */
import { checkClaimLimits, checkSessionLimit } from "./AccountRules.ts"
import { leaveAll } from "./BulkWaiterRemoval.ts"
import { Claim } from "./Claim.ts"
import { findDeadlock } from "./Deadlock.ts"
import { forceReleaseBlockers } from "./ForceReleaseRules.ts"
import type { LockMode } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { Acquire, SessionSettings } from "./LockCommand.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { bytesOfParams } from "./RecordList.ts"
import { expiredReply, grantedReply, lockHeldReply, ttlOf } from "./ReplyBuilders.ts"
import { alreadyDoneReply, completedRunOf } from "./RunKeyRules.ts"
import type { Session } from "./Session.ts"
import type { AcquireOutcome, Outcome } from "./SessionDedup.ts"

interface Conflict {
  readonly mode: LockMode
  readonly permits: number
}

export const acquire = (state: LockState, command: Acquire): void => {
  const account = command.implicitSession?.account
  const rejection = account !== undefined && !state.sessions.get(command.session) && checkSessionLimit(state, account)
  if (rejection) return state.reply(command.request, rejection)
  const session = command.implicitSession === undefined
    ? usableSession(state, command)
    : openImplicitSession(state, command, command.implicitSession)
  if (session === undefined || session.hasClientLeft || session.isOver(state.time)) {
    // A completion ends the implicit session of a waiter, whose client may be between two long-poll requests.
    const run = completedRunOf(state, command)
    return state.reply(command.request, run ? alreadyDoneReply(run) : expiredReply(state, command.session))
  }
  acquireIn(state, session, command)
  // An implicit session without a grant or a waiter is useless: its client never learns the ID.
  if (command.implicitSession !== undefined && session.firstClaim === undefined) state.endSession(session, "closed")
}

/** Returns the command's session, unless it is an implicit session that was created for a different lock. */
const usableSession = (state: LockState, command: Acquire): Session | undefined => {
  const session = state.sessions.get(command.session)
  return session?.boundTo === undefined || session.boundTo === command.lock ? session : undefined
}

/**
 * Creates the implicit session of an acquire. If the session already exists, the acquire is a duplicate. A duplicate
 * may use the session only while the original acquire still holds or waits for the lock.
 */
const openImplicitSession = (
  state: LockState,
  command: Acquire,
  implicitSession: SessionSettings
): Session | undefined => {
  const session = state.sessions.get(command.session)
  if (session === undefined) return state.openSession(command.session, implicitSession, command)
  const claim = state.locks.get(command.lock)?.find(session, command.owner)
  return claim?.attempt === command.request ? session : undefined
}

const acquireIn = (state: LockState, session: Session, command: Acquire): void => {
  const recalled = state.recall(session, command)
  if (recalled === "Full") return state.reply(command.request, { _tag: "TooManyOutcomes" })
  if (recalled === "Stale" || (recalled !== undefined && !isSameAcquire(recalled, command))) {
    return state.reply(command.request, { _tag: "RequestStale" })
  }
  const { lock, owner, seq } = command
  const current = state.locks.get(lock)
  const claim = current?.find(session, owner)
  if (recalled !== undefined && !(recalled instanceof Claim)) return replay(state, session, command, recalled, claim)
  const run = completedRunOf(state, command)
  if (run !== undefined) {
    if (recalled === undefined) state.note(session, seq, { kind: "AlreadyDone", lock, owner, run })
    return state.reply(command.request, alreadyDoneReply(run))
  }
  const limit = limitFor(current, claim, command)
  const conflict = conflictOf(current, claim, command, limit)
  if (conflict !== undefined) {
    // If the `seq` already has a waiting claim, that claim determines its outcome.
    if (recalled === undefined) state.note(session, seq, { kind: "ModeConflict", lock, owner, ...conflict })
    return state.reply(command.request, { _tag: "ModeConflict", ...conflict })
  }
  const rejection = claim === undefined && session.use && checkClaimLimits(state, session.use, current, command)
  if (rejection) return state.reply(command.request, rejection)
  if (current !== undefined && limit !== undefined && command.params.resize === true) resize(state, current, limit)
  if (claim !== undefined) return retry(state, claim, command)
  enter(state, session, command)
}

/** Changes a semaphore's permit limit. Waiters that need more permits than the new limit are rejected immediately. */
const resize = (state: LockState, lock: Lock, permits: number): void => {
  if (permits === 1) return
  state.changing(lock).resize(permits)
  const leaving: Array<Claim> = []
  for (let claim = lock.firstWaiting; claim !== undefined; claim = claim.next) {
    if (claim.take > permits) leaving.push(claim)
  }
  leaveAll(state, leaving, ({ mode }) => ({
    reply: { _tag: "ModeConflict", mode, permits },
    departure: { kind: "ModeConflict", mode, permits }
  }))
  state.grantWaiters(lock)
  state.wake()
}

/**
 * Replies to a duplicate acquire (same sequence number) with the outcome of the original acquire. If the original grant
 * is still held, the duplicate is handled as an ordinary retry.
 */
const replay = (
  state: LockState,
  session: Session,
  command: Acquire,
  outcome: AcquireOutcome,
  claim: Claim | undefined
): void => {
  if (outcome.kind === "Granted" && claim?.token === outcome.token) return retry(state, claim, command)
  state.reply(command.request, replyOf(state, session, outcome))
}

const replyOf = (state: LockState, session: Session, outcome: AcquireOutcome): LockReply => {
  switch (outcome.kind) {
    case "Granted": {
      const { mode, owner, token } = outcome
      return { _tag: "Granted", mode, owner, token, ttlMs: ttlOf(session), expiresInMs: 0 }
    }
    case "LockHeld":
      return lockHeldReply(state, outcome.lock)
    case "WaitTimedOut":
      return { _tag: "WaitTimedOut" }
    case "Deadlock":
      return { _tag: "Deadlock", circle: outcome.circle }
    case "ModeConflict":
      return { _tag: "ModeConflict", mode: outcome.mode, permits: outcome.permits }
    case "AlreadyDone":
      return alreadyDoneReply(outcome.run)
  }
}

/**
 * Handles an acquire by an owner that already holds or waits for the lock. The queue position and original parameters
 * are kept; only the attempt ID, the deadline and `holding` change.
 */
const retry = (state: LockState, claim: Claim, command: Acquire): void => {
  // A duplicate of the current attempt, resent to a new leader, does not supersede it.
  if (claim.attempt !== command.request) state.adopt(claim, command)
  else if (claim.phase === "waiting") return
  if (claim.phase === "held") return state.reply(command.request, grantedReply(claim, state.time))
  const { holding } = command.params
  if (holding !== undefined) {
    state.waitFor.remove(state.changing(claim))
    const before = bytesOfParams(claim.params)
    // A snapshot restores the lock's permit limit in place of the requested one, and all nodes must store the same.
    claim.params = { ...claim.params, holding, permits: claim.lock.permits }
    state.records.growClaim(claim, bytesOfParams(claim.params) - before)
    state.waitFor.add(claim)
  }
  waitOrLeave(state, claim, command)
}

const enter = (state: LockState, session: Session, command: Acquire): void => {
  const permits = permitsOf(command)
  const claim = state.enqueue(session, command, permits)
  if (command.params.resize === true && permits > 1) state.changing(claim.lock).resize(claim.lock.permits)
  state.grantWaiters(claim.lock)
  if (claim.phase === "waiting" && !forceReleaseBlockers(state, claim, command)) {
    state.leave(claim, { kind: "LockHeld" })
    state.wake()
    return state.reply(command.request, { _tag: "EndsOthers" })
  }
  if (claim.phase === "waiting") waitOrLeave(state, claim, command)
}

const waitOrLeave = (state: LockState, claim: Claim, command: Acquire): void => {
  const holdsOtherLocks = command.waitMs > 0 && command.params.holding !== undefined
  const circle = holdsOtherLocks ? findDeadlock(claim, (holder) => state.waitFor.of(holder)) : undefined
  if (command.waitMs > 0 && circle === undefined) return state.waitUntil(claim, state.time + command.waitMs)
  state.leave(claim, circle === undefined ? { kind: "LockHeld" } : { kind: "Deadlock", circle })
  // This claim may have been blocking the claims behind it. Grant them first, so that the reply shows the resulting
  // state of the lock.
  state.wake()
  const reply: LockReply = circle === undefined ? lockHeldReply(state, command.lock) : { _tag: "Deadlock", circle }
  state.reply(command.request, reply)
}

/**
 * Returns the permit limit that an acquire requests. For `shared` mode, which has no permit limit, returns 1: the limit
 * of an ordinary exclusive lock.
 */
const permitsOf = ({ params }: Acquire): number => params.mode === "shared" ? 1 : params.permits

/**
 * Returns the permit limit that applies to this acquire, or undefined if the requested limit conflicts with the lock's.
 * A lock in use keeps its limit unless the acquire sets `resize`. A limit of 1 guarantees exclusive use, and is never
 * changed.
 */
const limitFor = (lock: Lock | undefined, claim: Claim | undefined, command: Acquire): number | undefined => {
  const requested = permitsOf(command)
  if (lock === undefined || lock.permits === requested) return requested
  if (lock.permits === 1 || requested === 1) return undefined
  // A duplicate of an applied command must not undo later resizes.
  if (command.params.resize === true && claim?.attempt !== command.request) return requested
  return lock.isResized ? lock.permits : undefined
}

/** Returns the current mode and permit limit if they conflict with the acquire, and otherwise undefined. */
const conflictOf = (
  lock: Lock | undefined,
  claim: Claim | undefined,
  { params: { mode, runKey, take = 1 } }: Acquire,
  limit: number | undefined
): Conflict | undefined => {
  const isSame = claim === undefined || (claim.mode === mode && claim.take === take && claim.params.runKey === runKey)
  if (limit !== undefined && take <= limit && isSame) return undefined
  return { mode: claim?.mode ?? lock?.first!.mode ?? mode, permits: lock?.permits ?? limit! }
}

const isSameAcquire = (recalled: Claim | Outcome, command: Acquire): recalled is Claim | AcquireOutcome => {
  if (recalled.owner !== command.owner) return false
  if (recalled instanceof Claim) return recalled.lock.name === command.lock
  return recalled.lock === command.lock && recalled.kind !== "Released" && recalled.kind !== "NotHolder"
}
