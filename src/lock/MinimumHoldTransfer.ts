/**
 * Copies the minimum holds of a newer state into a restored one, each for the time that it had left. Nothing that the
 * restored state holds is ever shortened or ended.
 */
import { Claim } from "./Claim.ts"
import { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"
import { Session } from "./Session.ts"
import { addClaim, addLock, addSession } from "./TableInsertion.ts"

export interface MinimumHolds extends Pick<LockState, "format" | "lastToken" | "time"> {
  /** The holds of each lock that has any. */
  readonly locks: ReadonlyArray<ReadonlyArray<Claim>>
}

export const minimumHoldsOf = ({ format, lastToken, records, time }: LockState): MinimumHolds => {
  const holds: Array<Claim> = []
  for (let record = records.first; record !== undefined; record = record.newer) {
    if (record instanceof Claim && record.phase === "held" && record.session.hasClientLeft) holds.push(record)
  }
  return { format, lastToken, time, locks: [...Map.groupBy(holds, ({ lock }) => lock).values()] }
}

/** `state` must be the result of `afterRestore`, and so have no waiters. */
export const adoptMinimumHolds = (state: LockState, { format, lastToken, locks, time }: MinimumHolds): void => {
  state.uses(format)
  state.lastToken = Math.max(state.lastToken, lastToken)
  const shift = state.time - time
  for (const holds of locks) {
    const lock = state.locks.get(holds[0]!.lock.name) ?? copyLock(state, holds[0]!.lock)
    const end = shift + holds.reduce((latest, hold) => Math.max(latest, endOf(hold)), 0)
    // The grants that the lock already has stand in for as many holds.
    const missing = holds.slice(lock.taken)
    for (let claim = lock.first; claim !== undefined; claim = claim.next) extend(state, claim, end)
    for (const hold of missing) if (lock.admits(hold)) copyHold(state, lock, hold, shift)
  }
}

const endOf = ({ deadline, session }: Claim): number => Math.min(deadline, session.deadline)

const extend = (state: LockState, claim: Claim, end: number): void => {
  for (const due of [claim, claim.session]) if (due.deadline < end) state.deadlines.schedule(due, end)
}

const copyLock = (state: LockState, { isResized, lastToken, name, permits }: Lock): Lock => {
  const copy = new Lock(name, permits, ++state.created)
  copy.lastToken = lastToken
  if (isResized) copy.resize(permits)
  addLock(state, copy)
  return copy
}

const copyHold = (state: LockState, lock: Lock, hold: Claim, shift: number): void => {
  const { attempt: request, deadline, grantedWall, owner, params, since, token } = hold
  const session = state.sessions.get(hold.session.hash) ?? copySession(state, hold.session, shift)
  if (lock.find(session, owner) !== undefined) return
  const copy = new Claim(lock, session, { request, owner, params }, ++state.created, Math.max(0, since + shift))
  copy.phase = "held"
  copy.token = token
  copy.grantedWall = grantedWall
  addClaim(state, copy)
  if (deadline !== Infinity) state.deadlines.schedule(copy, deadline + shift)
  extend(state, copy, endOf(hold) + shift)
}

const copySession = (state: LockState, session: Session, shift: number): Session => {
  const { account, boundTo, deadline, hash, label, openedBy, ttlMs } = session
  const origin = boundTo === undefined || openedBy === undefined ? undefined : { lock: boundTo, request: openedBy }
  const copy = new Session(hash, ttlMs, label, ++state.created, origin)
  copy.hasClientLeft = true
  addSession(state, copy, account)
  if (deadline !== Infinity) state.deadlines.schedule(copy, deadline + shift)
  return copy
}
