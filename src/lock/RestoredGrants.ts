/**
 * The grants that survive a restore from a backup. The rest of the old state is discarded.
 *
 * - A grant without expiry survives. Its holder never learns that the old cluster is gone, and may use the lock
 *   forever.
 * - A lock in its minimum hold stays taken for the remaining time. No client is using it, so it does not delay the
 *   granting of other locks.
 *
 * The records of completed run keys survive too.
 */
import { Claim } from "./Claim.ts"
import { Completion } from "./Completions.ts"
import { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"
import { Session } from "./Session.ts"
import { addClaim, addCompletion, addLock, addSession } from "./TableInsertion.ts"

/** Copies the sessions, locks, grants and completions that survive a restore to the new state, in creation order. */
export const copySurvivingGrants = (from: LockState, to: LockState): void => {
  for (let record = from.records.first; record !== undefined; record = record.newer) {
    if (record instanceof Claim) keepClaim(to, record)
    else if (record instanceof Lock) keepLock(to, record)
    else if (record instanceof Completion) keepCompletion(to, record)
    else if (survivesRestore(record) && record.holds > 0) keepSession(to, record)
  }
}

/** Whether the session's grants survive a restore. If so, the new cluster does not wait for the session to expire. */
export const survivesRestore = ({ isEndless, hasClientLeft }: Session): boolean => isEndless || hasClientLeft

const isKept = ({ phase, session }: Claim): boolean => phase === "held" && survivesRestore(session)

const keepCompletion = (to: LockState, { account, lock, order, run }: Completion): void =>
  addCompletion(to, new Completion(lock, run, account, order))

const keepSession = (to: LockState, session: Session): void => {
  const {
    account,
    boundTo,
    deadline,
    hash,
    supportsNotices,
    hasClientLeft,
    label,
    openedBy,
    order,
    revocation,
    ttlMs
  } = session
  const origin = boundTo === undefined || openedBy === undefined ? undefined : { lock: boundTo, request: openedBy }
  const copy = new Session(hash, ttlMs, label, order, origin)
  copy.supportsNotices = supportsNotices
  copy.revocation = revocation
  copy.hasClientLeft = hasClientLeft
  addSession(to, copy, account)
  if (deadline !== Infinity) to.deadlines.schedule(copy, deadline)
}

const keepLock = (to: LockState, lock: Lock): void => {
  let claim = lock.first
  while (claim !== undefined && !isKept(claim)) claim = claim.next
  if (claim === undefined) return
  const copy = new Lock(lock.name, lock.permits, lock.order)
  copy.lastToken = lock.lastToken
  if (lock.isResized) copy.resize(lock.permits)
  addLock(to, copy)
}

const keepClaim = (to: LockState, claim: Claim): void => {
  if (!isKept(claim)) return
  const { attempt: request, deadline, grantedWall, lock, order, owner, session, since, token, params } = claim
  const copy = new Claim(
    to.locks.get(lock.name)!,
    to.sessions.get(session.hash)!,
    { request, owner, params },
    order,
    since
  )
  copy.phase = "held"
  copy.token = token
  copy.grantedWall = grantedWall
  copy.notice = claim.notice
  addClaim(to, copy)
  if (deadline !== Infinity) to.deadlines.schedule(copy, deadline)
}
