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
  const options = adjustForHolder(holder, command)
  if (command.dryRun !== true && !mayForceRelease(holder, options)) return state.reply(request, { _tag: "EndsOthers" })
  const alsoEnds = endsAlone(holder, options) ? [] : otherLocksOf(holder.session, command.lock)
  const endsInMs = command.dryRun === true ? preview(state, holder, options) : forceRelease(state, holder, options)
  state.reply(request, { _tag: "Freed", endsInMs, alsoEnds })
}

/**
 * Removes the grace period and the notice from a force-release if the lock is kept only for its minimum hold. The
 * client has already finished with such a lock, so the session's other locks are unaffected.
 */
const adjustForHolder = (holder: Claim, options: ForceRelease): ForceRelease =>
  holder.session.hasClientLeft ? { ...options, withinMs: 0, repeatsNotice: false } : options

/** Performs a dry run of a force-release: returns the time until the grant would end. */
const preview = (state: LockState, holder: Claim, options: ForceRelease): number => {
  const { withinMs } = options
  const { deadline, session } = holder
  if (withinMs === 0) return 0
  const until = state.time + withinMs
  if (endsAlone(holder, options)) return Math.min(deadline, Math.max(until, leaseEndOf(session))) - state.time
  if (session.isEndless) return withinMs
  const last = Math.min(until, session.revocation?.until ?? Infinity) + session.ttlMs
  return Math.max(session.deadline, last) - state.time
}

const endsAlone = (holder: Claim, options: ForceRelease): boolean =>
  options.wholeSession !== true && (endsWithoutNotice(options) || supportsNotices(holder, options))

/** Whether a force-release ends the grant immediately and without a notice, as in log entries of earlier releases. */
const endsWithoutNotice = ({ repeatsNotice, withinMs }: ForceRelease): boolean =>
  withinMs === 0 && repeatsNotice !== true

/** Whether the caller has permission to force-release every other lock that would end together with this grant. */
export const mayForceRelease = (holder: Claim, options: ForceRelease): boolean =>
  !needsPermission(holder, options) || mayEndSession(holder.session, holder.lock, options)

const needsPermission = (holder: Claim, options: ForceRelease): boolean => {
  // The leader has already checked an immediate force-release: see `prepareForLog`.
  const isDecided = options.withinMs === 0 && options.wholeSession !== true
  return !isDecided && !endsAlone(holder, options)
}

const mayEndSession = (session: Session, target: Lock, { mayEnd }: Pick<ForceRelease, "mayEnd">): boolean =>
  mayEnd === undefined ||
  grantsIn(session, Infinity).every(({ lock }) =>
    lock === target ||
    mayEnd.some((one) => one.endsWith("*") ? lock.name.startsWith(one.slice(0, -1)) : lock.name === one)
  )

const supportsNotices = ({ session, token }: Claim, { notifiableTokens }: ForceRelease): boolean =>
  notifiableTokens?.includes(token!) ?? session.supportsNotices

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
  { notifiableTokens, mayEnd, repeatsNotice, waitMs, params }: Acquire
): boolean => {
  const { takeBackMs: withinMs } = params
  if (withinMs === undefined || (waitMs === 0 && withinMs > 0)) return true
  const by = claim.session.account ?? claim.session.label
  // A lock can have many holders, so each gets only its own token, and each session is checked only once.
  const notifiable = notifiableTokens && new Set(notifiableTokens)
  const optionsFor = (holder: Claim) => {
    const ownToken = notifiable && (notifiable.has(holder.token!) ? [holder.token!] : [])
    return adjustForHolder(holder, { withinMs, by, notifiableTokens: ownToken, repeatsNotice })
  }
  const blocking = blockersOf(claim)
  const ending = blocking.filter((holder) => needsPermission(holder, optionsFor(holder))).map(({ session }) => session)
  if (![...new Set(ending)].every((session) => mayEndSession(session, claim.lock, { mayEnd }))) return false
  for (const holder of blocking) if (holder.phase === "held") forceRelease(state, holder, optionsFor(holder))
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
  readonly notifiableTokens?: ReadonlyArray<FencingToken> | undefined
  /** The other locks that the force-release may end as a side effect. If absent, there is no restriction. */
  readonly mayEnd?: ReadonlyArray<string> | undefined
}

/** Returns the time until the grant ends. */
const forceRelease = (state: LockState, holder: Claim, options: ForceRelease): number => {
  const { wholeSession = false, withinMs } = options
  if (withinMs === 0 && !wholeSession) return revokeImmediately(state, holder, options)
  return !wholeSession && supportsNotices(holder, options)
    ? revokeGrant(state, holder, options)
    : revokeSession(state, holder, options)
}

const revokeImmediately = (state: LockState, holder: Claim, options: ForceRelease): number => {
  state.changing(holder).notice = noticeFor(options)
  state.expire(holder, "freed")
  if (options.repeatsNotice === true) state.sessionsToNotify.add(holder.session.hash)
  return 0
}

const noticeFor = (options: ForceRelease): Notice =>
  options.repeatsNotice === true ? { ...noticeOf(options), repeatsNotice: true } : noticeOf(options)

/**
 * Sends a revocation notice for one grant and schedules its end. A later notice can shorten the remaining time, but
 * never extend it.
 */
const revokeGrant = (state: LockState, holder: Claim, options: ForceRelease): number => {
  const ends = Math.max(state.time + options.withinMs, leaseEndOf(holder.session))
  if (ends < holder.deadline) {
    state.changing(holder).notice = noticeFor(options)
    state.noticed.add(holder)
    state.deadlines.schedule(holder, ends)
    state.recorder.noticed(holder, noticeOf(options), ends - state.time)
  }
  state.sessionsToNotify.add(holder.session.hash)
  return holder.deadline - state.time
}

const revokeSession = (state: LockState, { session }: Claim, options: ForceRelease): number => {
  if (options.withinMs === 0) {
    state.changing(session).revocation = { ...noticeOf(options), until: -Infinity }
    state.endSession(session, "expired")
    state.sessionsToNotify.add(session.hash)
    return 0
  }
  const until = state.time + (session.isEndless ? 0 : options.withinMs)
  if (session.isEndless) setFinalTtl(state, session, options.withinMs)
  if (until < (session.revocation?.until ?? Infinity)) {
    state.changing(session).revocation = { ...noticeOf(options), until }
    for (const claim of grantsIn(session)) {
      state.recorder.noticed(claim, noticeOf(options), Math.min(claim.deadline, lastEndOf(session)) - state.time)
    }
  }
  state.sessionsToNotify.add(session.hash)
  return lastEndOf(session) - state.time
}

/** Sets a TTL on a session that had no expiry. The TTL starts now, as if the session had just been renewed. */
const setFinalTtl = (state: LockState, session: Session, ttlMs: number): void => {
  state.changing(session).ttlMs = ttlMs
  state.restartTtl(session)
}

/** Returns the time until which the holder may rely on its lease, or 0 for a session without expiry. */
const leaseEndOf = ({ deadline, isEndless }: Session): number => isEndless ? 0 : deadline

/** Returns the latest time at which a revoked session can expire: one TTL after the end of its grace period. */
const lastEndOf = ({ deadline, revocation, ttlMs }: Session): number =>
  revocation === undefined ? Infinity : Math.max(deadline, revocation.until + ttlMs)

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
  const { lost, revocation } = session
  const over = lost.map((one) => ({ ...one, endsInMs: 0 }) as ReplyNotice)
  if (revocation !== undefined) {
    const endsInMs = ({ deadline }: Claim) => Math.max(0, Math.min(deadline, revocation.until) - state.time)
    return {
      notices: [...grantsIn(session).map((claim) => toReplyNotice(claim, revocation, endsInMs(claim))), ...over]
    }
  }
  const noticed = state.noticed.of(session) ?? []
  if (noticed.length + over.length === 0) return undefined
  const ending = noticed.map((claim) => toReplyNotice(claim, claim.notice!, Math.max(0, claim.deadline - state.time)))
  return { notices: [...ending, ...over] }
}

/** Returns a lock's grants that are being force-released, each with the latest time at which it will end. */
export const noticesForLock = (lock: Lock, now: number): ReadonlyArray<ReplyNotice> =>
  grantsOf(lock).flatMap((claim) => {
    const notice = claim.notice ?? claim.session.revocation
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
