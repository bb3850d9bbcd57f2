/**
 * Inserts a record, either new or read from a snapshot, into the tables of the lock state.
 */
import type { Claim } from "./Claim.ts"
import type { Completion } from "./Completions.ts"
import type { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"

export const addSession = (state: LockState, session: Session, account?: string): void => {
  if (account !== undefined) {
    session.use = state.accounts.enter(account)
    state.uses(3)
  }
  state.records.add(session)
  state.sessions.add(session.hash, session)
  state.sessionOrder.add(session)
}

export const addLock = (state: LockState, lock: Lock): void => {
  state.records.add(lock)
  state.locks.add(lock.name, lock)
  state.lockOrder.add(lock)
}

export const addClaim = (state: LockState, claim: Claim): void => {
  state.records.add(claim)
  claim.lock.append(claim)
  if (claim.phase === "delayed") return
  claim.session.attach(claim)
  if (claim.params.runKey !== undefined) state.completions.reserve(claim, claim.params.runKey)
  if (claim.phase === "waiting") state.waitFor.add(claim)
  else if (claim.notice !== undefined) state.noticed.add(claim)
  state.count(claim.session, claim.phase === "waiting" ? "waiting" : "held", 1)
}

export const addCompletion = (state: LockState, completion: Completion): void => {
  state.records.add(completion)
  state.completions.add(completion)
}
