/**
 * The rules for queueing an acquire and granting the lock.
 *
 * Locks are granted only here, so this module contains all rules for mutual exclusion, ordering and tokens.
 */
import type { Acquire } from "./Commands.ts"
import { remember, tellOutcome } from "./RequestDedup.ts"
import {
  type Claim,
  isMinting,
  latestAttempt,
  limitOf,
  type Lock,
  type Session,
  settle,
  type State,
  takenOf,
  takeOf
} from "./State.ts"
import { grantedFact } from "./Views.ts"

/** Adds a claim to the end of the lock's queue. If the lock was idle, the acquire sets the lock's permit limit. */
export const enqueue = (state: State, session: Session, asked: Acquire): Claim => {
  const lock = state.locks.get(asked.lock) ?? newLock(state, asked)
  const claim: Claim = {
    born: ++state.births,
    asked,
    lock,
    session,
    phase: "waiting",
    attempts: [asked.request],
    isPinned: false,
    since: state.time,
    deadline: Infinity,
    token: 0,
    value: asked.wish.value,
    notice: undefined,
    tells: false,
    keeps: asked.wish.holding ?? []
  }
  lock.claims.push(claim)
  session.claims.push(claim)
  remember(session, { asked, claim, outcome: undefined })
  return claim
}

const newLock = (state: State, asked: Acquire): Lock => {
  const permits = limitOf(asked.wish)
  const lock: Lock = { name: asked.lock, permits, isResized: false, claims: [], lastToken: undefined }
  state.locks.set(lock.name, lock)
  return lock
}

/** Grants the lock to waiters in FIFO order, and stops at the first waiter that conflicts with the current holders. */
export const grant = (state: State, lock: Lock): void => {
  if (state.time < state.grantsAfter) return
  for (const claim of lock.claims.filter(({ phase }) => phase === "waiting")) {
    if (!admits(lock, claim)) return
    hold(state, claim)
  }
}

const admits = (lock: Lock, claim: Claim): boolean => fits(lock, takenOf(lock), claim)

/**
 * Mutual exclusion: one exclusive holder, only shared holders, or holders of at most `permits` permits in total.
 * Lock-delays count as holders.
 */
export const fits = ({ permits }: Lock, taken: ReadonlyArray<Claim>, claim: Pick<Claim, "asked">): boolean => {
  const { asked: { wish: { mode } } } = claim
  const isOfOneMode = taken.every((other) => other.asked.wish.mode === mode)
  const permitsTaken = taken.reduce((sum, other) => sum + takeOf(other), 0)
  return isOfOneMode && (taken.length === 0 || mode === "shared" || permitsTaken + takeOf(claim) <= permits)
}

/** Makes a waiter a holder. Its fencing token comes from a single counter that all locks share. */
const hold = (state: State, claim: Claim): void => {
  claim.phase = "held"
  claim.token = ++state.lastToken
  claim.lock.lastToken = claim.token
  claim.since = state.time
  claim.deadline = state.time + (claim.asked.wish.maxHoldMs ?? Infinity)
  // The client only now learns of its implicit session, so the TTL starts now.
  if (isMinting(claim)) claim.session.deadline = state.time + claim.session.ttlMs
  tellOutcome(claim, "Granted")
  settle(state, latestAttempt(claim), grantedFact(claim, state.time))
}

/** Grants every lock that has just lost a holder or waiter, so that no wakeup is lost. Idle locks are deleted. */
export const wake = (state: State): void => {
  for (const lock of state.left) {
    grant(state, lock)
    if (lock.claims.length === 0) state.locks.delete(lock.name)
  }
  state.left = []
}

/** Grants the locks whose waiters were blocked by the delay after a restore: one batch per entry, oldest first. */
export const wakeHeldBack = (state: State): void => {
  if (state.time < state.grantsAfter) return
  for (const lock of heldBack(state).slice(0, wokenMax)) grant(state, lock)
}

const wokenMax = 1_000

export const heldBack = (state: State): ReadonlyArray<Lock> =>
  [...state.locks.values()].filter((lock) => lock.claims.length > 0 && takenOf(lock).length === 0)
