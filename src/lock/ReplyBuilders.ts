/**
 * Builds the fields of replies and views from the current locks, sessions, grants and waiters.
 *
 * Remaining times are never negative: a grant or waiter past its deadline shows 0 until a log entry ends it.
 */
import type { Claim } from "./Claim.ts"
import type { LockName, SessionHash } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import { type Granted, type Holder, holdersListedMax, type LockHeld, type LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"
import type { AcquireOutcome, Departure } from "./SessionDedup.ts"

const millisLeft = (deadline: number, now: number): number => Math.max(0, deadline - now)

/** The client's authenticated account, if any. */
export const accountField = ({ use }: Session): { readonly account?: string } | undefined =>
  use && { account: use.name }

/** Marks a session whose client has left, so that its locks are kept only for their minimum hold. */
export const minimumHoldField = ({ hasClientLeft }: Session): { readonly kept?: true } | undefined =>
  hasClientLeft ? { kept: true } : undefined

export const runKeyField = ({ params: { runKey } }: Claim): { readonly runKey?: string } | undefined =>
  runKey === undefined ? undefined : { runKey }

/** Represents "no expiry" where a number is required: the longest delay of a JavaScript timer. */
const endlessMs = 2 ** 31 - 1

interface End {
  readonly expiresInMs: number
  readonly expires?: "never"
}

const never: End = { expiresInMs: endlessMs, expires: "never" }

const endOf = (deadline: number, now: number): End =>
  deadline === Infinity ? never : { expiresInMs: millisLeft(deadline, now) }

export const ttlOf = ({ isEndless, ttlMs }: Session): number => isEndless ? endlessMs : ttlMs

/** A session's TTL and remaining time. */
export const lease = (session: Session, now: number) => ({ ttlMs: ttlOf(session), ...endOf(session.deadline, now) })

/**
 * Returns the `SessionExpired` reply for a request without a usable session. If the session still exists, the reply
 * states whether it is revoked or bound to another lock.
 */
export const expiredReply = ({ sessions, time }: LockState, hash: SessionHash): LockReply => {
  const existing = sessions.get(hash)
  if (existing === undefined || existing.hasClientLeft) return { _tag: "SessionExpired" }
  return { _tag: "SessionExpired", lives: existing.isOver(time) ? "taken-back" : "for-another-lock" }
}

/** Builds the `Granted` reply to a successful acquire. */
export const grantedReply = (claim: Claim, now: number): Granted => ({
  _tag: "Granted",
  mode: claim.mode,
  owner: claim.owner,
  token: claim.token!,
  ttlMs: ttlOf(claim.session),
  ...holdLeft(claim, now)
})

/** Builds the outcome of a grant that is stored for deduplication. It omits all times. */
export const grantOutcome = (claim: Claim): AcquireOutcome => ({
  kind: "Granted",
  lock: claim.lock.name,
  owner: claim.owner,
  mode: claim.mode,
  token: claim.token!
})

/**
 * Builds the deduplication outcome of a wait that ended without a grant. The field order matches that of an outcome
 * read from a snapshot.
 */
export const departureOutcome = ({ kind, ...facts }: Departure, { lock, owner }: Claim): AcquireOutcome =>
  ({ kind, lock: lock.name, owner, ...facts }) as AcquireOutcome

export const lockHeldReply = (state: LockState, name: LockName): LockHeld => {
  const lock = state.locks.get(name)
  return {
    _tag: "LockHeld",
    holders: lock === undefined ? [] : holdersOf(lock, state.time, holdersListedMax),
    queueLength: lock?.waiting ?? 0,
    lockDelayLeftMs: lockDelayLeft(state, lock, state.time)
  }
}

/**
 * Returns the time until the lock can be granted: the remaining lock-delay, or the delay that applies to all locks
 * after a restore.
 */
export const lockDelayLeft = (state: LockState, lock: Lock | undefined, now: number): number =>
  millisLeft(Math.max(state.grantsAfter, lock === undefined || lock.delayed === 0 ? 0 : lock.delayEnds), now)

/** Returns a lock's current holders in grant order. Expired grants in their lock-delay are excluded. */
export const holdersOf = (lock: Lock, now: number, countMax = Infinity): Array<Holder> => {
  const holders: Array<Holder> = []
  for (let claim = lock.first; claim !== lock.firstWaiting && holders.length < countMax; claim = claim!.next) {
    if (claim!.phase === "held") holders.push(holderOf(claim!, now))
  }
  return holders
}

/** Adds the time since each holder's last renewal, which distinguishes a live holder from a dead one. */
export const withRenewals = (lock: Lock, holders: ReadonlyArray<Holder>, now: number): ReadonlyArray<Holder> =>
  holders.map((holder) => {
    const { deadline, isEndless, ttlMs } = lock.findHolder(holder.token)!.session
    return isEndless ? holder : { ...holder, renewedMs: Math.max(0, now - (deadline - ttlMs)) }
  })

const holderOf = (claim: Claim, now: number): Holder => ({
  label: claim.session.label,
  owner: claim.owner,
  mode: claim.mode,
  token: claim.token!,
  heldMs: Math.max(0, now - claim.since),
  ...holdLeft(claim, now),
  ...(claim.params.value === undefined ? undefined : { value: claim.params.value }),
  ...(claim.take === 1 ? undefined : { take: claim.take }),
  ...minimumHoldField(claim.session),
  ...accountField(claim.session),
  ...runKeyField(claim)
})

// Without a `maxHold` the hold has no deadline of its own.
const holdLeft = (claim: Claim, now: number) => {
  const end = endOf(Math.min(claim.session.deadline, claim.deadline), now)
  return claim.deadline === Infinity ? end : { ...end, holdEndsInMs: millisLeft(claim.deadline, now) }
}
