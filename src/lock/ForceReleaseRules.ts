/**
 * Rules for force-releasing a lock (see `docs/reference/semantics.md`).
 *
 * A lock must not be granted again while its holder may still rely on it. The rules depend on the holder:
 *
 * - A client that supports revocation notices keeps the lock until the grace period and its last lease have ended.
 * - Any other client loses its whole session. Its renewals are rejected, which every client understands.
 * - A session without expiry has no lease to wait for, so only the grace period applies.
 * - A lock that is kept only for its minimum hold ends immediately, because no client relies on it.
 *
 * Otherwise, a grant ends immediately only if `withinMs` is 0. The client is then still informed, by a notice or by
 * session expiry (see `LossNotifications`).
 */
import { type Claim, type Notice, noticeOf } from "./Claim.ts"
import type { FencingToken, LockName } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { Acquire, Free } from "./LockCommand.ts"
import type { Notice as ReplyNotice } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"

export const free = (state: LockState, command: Free): void => {
  const { request, token } = command
  const lock = state.locks.get(command.lock)
  const holders = lock === undefined ? [] : grantsOf(lock)
  const holder = token === undefined ? holders[0] : lock?.findHolder(token)
  if (holder === undefined) return state.reply(request, { _tag: "NotHolder" })
  if (token === undefined && holders.length > 1) {
    return state.reply(request, { _tag: "TokenNeeded", holders: holders.length })
  }
  const taking = adjustForHolder(holder, command)
  if (command.dryRun !== true && !mayForceRelease(holder, taking)) return state.reply(request, { _tag: "EndsOthers" })
  const outcome = command.dryRun === true ? preview(state, holder, taking) : forceRelease(state, holder, taking)
  state.reply(request, { _tag: "Freed", ...outcome })
}

/**
 * Removes the grace period and the notice from a force-release if the lock is kept only for its minimum hold. The
 * client has already finished with such a lock, so the session's other locks are unaffected.
 */
const adjustForHolder = (holder: Claim, taking: ForceRelease): ForceRelease =>
  holder.session.isLeft ? { ...taking, withinMs: 0, tells: false } : taking

/** Performs a dry run of a force-release: returns when the grant would end, and which other locks would end with it. */
const preview = (state: LockState, holder: Claim, taking: ForceRelease) => {
  const { withinMs } = taking
  const { deadline, lock, session } = holder
  const isAlone = endsAlone(holder, taking)
  const alsoEnds = isAlone ? [] : otherLocksOf(session, lock.name)
  if (withinMs === 0) return { endsInMs: 0, alsoEnds }
  const until = state.time + withinMs
  if (isAlone) return { endsInMs: Math.min(deadline, Math.max(until, leaseEndOf(session))) - state.time, alsoEnds }
  if (session.isEndless) return { endsInMs: withinMs, alsoEnds }
  const last = Math.min(until, session.takenBack?.until ?? Infinity) + session.ttlMs
  return { endsInMs: Math.max(session.deadline, last) - state.time, alsoEnds }
}

const endsAlone = (holder: Claim, taking: ForceRelease): boolean =>
  taking.wholeSession !== true && (endsWithoutNotice(taking) || supportsNotices(holder, taking))

/** Whether a force-release ends the grant immediately and without a notice, as in log entries of earlier releases. */
const endsWithoutNotice = ({ tells, withinMs }: ForceRelease): boolean => withinMs === 0 && tells !== true

/** Whether the caller has permission to force-release every other lock that would end together with this grant. */
export const mayForceRelease = (holder: Claim, taking: ForceRelease): boolean => {
  const { mayEnd, wholeSession, withinMs } = taking
  // The leader has already checked an immediate force-release: see `prepareForLog`.
  const isDecided = withinMs === 0 && wholeSession !== true
  if (mayEnd === undefined || isDecided || endsAlone(holder, taking)) return true
  return grantsIn(holder.session, Infinity).every(({ lock }) =>
    lock === holder.lock ||
    mayEnd.some((one) => one.endsWith("*") ? lock.name.startsWith(one.slice(0, -1)) : lock.name === one)
  )
}

const supportsNotices = ({ session, token }: Claim, { hearing }: ForceRelease): boolean =>
  hearing?.includes(token!) ?? session.supportsNotices

export const grantsOf = (lock: Lock): Array<Claim> => {
  const held: Array<Claim> = []
  for (let claim = lock.first; claim !== lock.firstWaiting; claim = claim!.next) {
    if (claim!.phase === "held") held.push(claim!)
  }
  return held
}

/**
 * Force-releases the holders that block a waiter. Does nothing if the acquire is non-blocking and sets a grace period.
 *
 * A force-release can also end a holder's other locks. If the caller lacks permission for one of those locks, this
 * function changes nothing and returns false.
 */
export const forceReleaseBlockers = (
  state: LockState,
  claim: Claim,
  { hearing, mayEnd, tells, waitMs, wish }: Acquire
): boolean => {
  const { takeBackMs: withinMs } = wish
  if (withinMs === undefined || (waitMs === 0 && withinMs > 0)) return true
  const taking = { withinMs, by: claim.session.account ?? claim.session.label, hearing, mayEnd, tells }
  const blocking = blockersOf(claim)
  if (!blocking.every((holder) => mayForceRelease(holder, adjustForHolder(holder, taking)))) return false
  for (const holder of blocking) {
    if (holder.phase === "held") forceRelease(state, holder, adjustForHolder(holder, taking))
  }
  state.wake()
  return true
}

/** Returns the oldest grants that must end to free enough permits for the waiter. */
const blockersOf = ({ lock, mode, take }: Claim): ReadonlyArray<Claim> => {
  const blocking: Array<Claim> = []
  let needed = lock.mode !== mode ? Infinity : lock.permitsTaken + take - lock.permits
  for (const holder of grantsOf(lock)) {
    if (needed <= 0) break
    needed -= holder.take
    blocking.push(holder)
  }
  return blocking
}

interface ForceRelease extends Notice {
  readonly withinMs: number
  readonly wholeSession?: boolean
  /**
   * The tokens of the holders that support revocation notices, as recorded by the leader. If this list is absent, the
   * flag stored in each holder's session is used instead.
   */
  readonly hearing?: ReadonlyArray<FencingToken> | undefined
  /** The other locks that the force-release may end as a side effect. If absent, there is no restriction. */
  readonly mayEnd?: ReadonlyArray<string> | undefined
}

const forceRelease = (state: LockState, holder: Claim, taking: ForceRelease) => {
  const { wholeSession = false, withinMs } = taking
  if (withinMs === 0 && !wholeSession) return revokeImmediately(state, holder, taking)
  return !wholeSession && supportsNotices(holder, taking)
    ? takeGrant(state, holder, taking)
    : takeSession(state, holder, taking)
}

const revokeImmediately = (state: LockState, holder: Claim, taking: ForceRelease) => {
  const { lock, session } = holder
  const alsoEnds = endsAlone(holder, taking) ? [] : otherLocksOf(session, lock.name)
  state.changing(holder).notice = noticeFor(taking)
  state.expire(holder, "freed")
  if (taking.tells === true) state.sessionsToNotify.add(session.hash)
  return { endsInMs: 0, alsoEnds }
}

const noticeFor = (taking: ForceRelease): Notice =>
  taking.tells === true ? { ...noticeOf(taking), tells: true } : noticeOf(taking)

/**
 * Sends a revocation notice for one grant and schedules its end. A later notice can shorten the remaining time, but
 * never extend it.
 */
const takeGrant = (state: LockState, holder: Claim, taking: ForceRelease) => {
  const ends = Math.max(state.time + taking.withinMs, leaseEndOf(holder.session))
  if (ends < holder.deadline) {
    state.changing(holder).notice = noticeFor(taking)
    state.noticed.add(holder)
    state.deadlines.schedule(holder, ends)
    state.recorder.noticed(holder, noticeOf(taking), ends - state.time)
  }
  state.sessionsToNotify.add(holder.session.hash)
  return { endsInMs: holder.deadline - state.time, alsoEnds: [] }
}

const takeSession = (state: LockState, { lock, session }: Claim, taking: ForceRelease) => {
  const alsoEnds = otherLocksOf(session, lock.name)
  if (taking.withinMs === 0) {
    state.changing(session).takenBack = { ...noticeOf(taking), until: -Infinity }
    state.endSession(session, "expired")
    return { endsInMs: 0, alsoEnds }
  }
  const until = state.time + (session.isEndless ? 0 : taking.withinMs)
  if (session.isEndless) setFinalTtl(state, session, taking.withinMs)
  if (until < (session.takenBack?.until ?? Infinity)) {
    state.changing(session).takenBack = { ...noticeOf(taking), until }
    for (const claim of grantsIn(session)) {
      state.recorder.noticed(claim, noticeOf(taking), Math.min(claim.deadline, lastEndOf(session)) - state.time)
    }
  }
  state.sessionsToNotify.add(session.hash)
  return { endsInMs: lastEndOf(session) - state.time, alsoEnds }
}

/** Sets a TTL on a session that had no expiry. The TTL starts now, as if the session had just been renewed. */
const setFinalTtl = (state: LockState, session: Session, ttlMs: number): void => {
  state.changing(session).ttlMs = ttlMs
  state.restartTtl(session)
}

/** Returns the time until which the holder may rely on its lease, or 0 for a session without expiry. */
const leaseEndOf = ({ deadline, isEndless }: Session): number => isEndless ? 0 : deadline

/** Returns the latest time at which a revoked session can expire: one TTL after the end of its grace period. */
const lastEndOf = ({ deadline, takenBack, ttlMs }: Session): number =>
  takenBack === undefined ? Infinity : Math.max(deadline, takenBack.until + ttlMs)

const otherLocksOf = (session: Session, name: LockName): ReadonlyArray<LockName> => {
  const others = new Set(grantsIn(session).map(({ lock }) => lock.name))
  others.delete(name)
  return [...others]
}

const listedMax = 1_000

/**
 * Returns the revocation notices to include in the reply to a session renewal. Most sessions have none. Each notice has
 * its own end time, because a grant may end before its revoked session does. Notices for grants that have already ended
 * come last, with an `endsInMs` of 0.
 */
export const noticesForSession = (
  state: LockState,
  session: Session
): { readonly notices?: ReadonlyArray<ReplyNotice> } | undefined => {
  const { lost, takenBack } = session
  const over = lost.map((one) => ({ ...one, endsInMs: 0 }) as ReplyNotice)
  if (takenBack !== undefined) {
    const endsInMs = ({ deadline }: Claim) => Math.max(0, Math.min(deadline, takenBack.until) - state.time)
    return { notices: [...grantsIn(session).map((claim) => toReplyNotice(claim, takenBack, endsInMs(claim))), ...over] }
  }
  const noticed = state.noticed.of(session) ?? []
  if (noticed.length + over.length === 0) return undefined
  const ending = noticed.map((claim) => toReplyNotice(claim, claim.notice!, Math.max(0, claim.deadline - state.time)))
  return { notices: [...ending, ...over] }
}

/** Returns a lock's grants that are being force-released, each with the latest time at which it will end. */
export const noticesForLock = (lock: Lock, now: number): ReadonlyArray<ReplyNotice> =>
  grantsOf(lock).flatMap((claim) => {
    const notice = claim.notice ?? claim.session.takenBack
    const ends = Math.min(claim.deadline, lastEndOf(claim.session))
    // A revoked account's grant without expiry remains until it is force-released.
    return notice === undefined || ends === Infinity ? [] : [toReplyNotice(claim, notice, Math.max(0, ends - now))]
  })

const toReplyNotice = ({ lock: { name }, token }: Claim, notice: Notice, endsInMs: number): ReplyNotice => ({
  lock: name,
  token: token!,
  endsInMs,
  ...noticeOf(notice)
} as ReplyNotice)

const grantsIn = ({ firstClaim }: Session, max = listedMax): ReadonlyArray<Claim> => {
  const held: Array<Claim> = []
  for (let claim = firstClaim; claim !== undefined && held.length < max; claim = claim.nextOfSession) {
    if (claim.phase === "held") held.push(claim)
  }
  return held
}
