/**
 * The rules for queueing an acquire and granting the lock.
 *
 * Locks are granted only here, so this module contains all rules for mutual exclusion, ordering and tokens.
 */
import type { Acquire } from "./Commands.ts"
import { recordOutcome, recordRequest } from "./RequestDedup.ts"
import {
  type Claim,
  isOpeningSession,
  latestAttempt,
  limitOf,
  type Lock,
  permitsOf,
  type Session,
  settle,
  type State,
  takenOf
} from "./State.ts"
import { grantedReply } from "./Views.ts"

/** Adds a claim to the end of the lock's queue. If the lock was idle, the acquire sets the lock's permit limit. */
export const enqueue = (state: State, session: Session, command: Acquire): Claim => {
  const lock = state.locks.get(command.lock) ?? newLock(state, command)
  const claim: Claim = {
    creationOrder: ++state.createdCount,
    command,
    lock,
    session,
    phase: "waiting",
    attempts: [command.request],
    isPinned: false,
    since: state.time,
    deadline: Infinity,
    token: 0,
    value: command.params.value,
    notice: undefined,
    repeatsNotice: false,
    holding: command.params.holding ?? []
  }
  lock.claims.push(claim)
  session.claims.push(claim)
  recordRequest(session, { command, claim, outcome: undefined })
  return claim
}

const newLock = (state: State, command: Acquire): Lock => {
  const permits = limitOf(command.params)
  const lock: Lock = { name: command.lock, permits, isResized: false, claims: [], lastToken: undefined }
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
 * The mutual exclusion rule. A lock may have one exclusive holder, or any number of shared holders, or semaphore
 * holders whose permits add up to at most the limit. Lock-delays count as holders.
 */
export const fits = ({ permits }: Lock, taken: ReadonlyArray<Claim>, claim: Pick<Claim, "command">): boolean => {
  const { command: { params: { mode } } } = claim
  const isOfOneMode = taken.every((other) => other.command.params.mode === mode)
  const permitsTaken = taken.reduce((sum, other) => sum + permitsOf(other), 0)
  return isOfOneMode && (taken.length === 0 || mode === "shared" || permitsTaken + permitsOf(claim) <= permits)
}

/** Makes a waiter a holder. Its fencing token comes from a single counter that all locks share. */
const hold = (state: State, claim: Claim): void => {
  claim.phase = "held"
  claim.token = ++state.lastToken
  claim.lock.lastToken = claim.token
  claim.since = state.time
  claim.deadline = state.time + (claim.command.params.maxHoldMs ?? Infinity)
  // The client only now learns of its implicit session, so the TTL starts now.
  if (isOpeningSession(claim)) claim.session.deadline = state.time + claim.session.ttlMs
  recordOutcome(claim, "Granted")
  settle(state, latestAttempt(claim), grantedReply(claim, state.time))
}

/** Processes each lock that has lost a holder or waiter: grants it to eligible waiters, or deletes it if idle. */
export const wake = (state: State): void => {
  for (const lock of state.left) {
    grant(state, lock)
    if (lock.claims.length === 0) state.locks.delete(lock.name)
  }
  state.left = []
}

/**
 * Grants locks to the waiters that were blocked by the delay after a restore. Each log entry grants one batch of locks,
 * oldest first.
 */
export const grantAfterRestore = (state: State): void => {
  if (state.time < state.grantsAfter) return
  for (const lock of locksAwaitingGrant(state).slice(0, restoreBatchMax)) grant(state, lock)
}

const restoreBatchMax = 1_000

export const locksAwaitingGrant = (state: State): ReadonlyArray<Lock> =>
  [...state.locks.values()].filter((lock) => lock.claims.length > 0 && takenOf(lock).length === 0)
