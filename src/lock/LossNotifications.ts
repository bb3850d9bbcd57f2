/**
 * Notifies clients of grants that ended without a release. Every renewal reply reports the loss until the client
 * acknowledges it by releasing the lock, which shows that it no longer relies on the grant.
 *
 * These notifications never affect who holds a lock. Nodes of earlier releases do not track lost grants, and still
 * agree on the state of every lock.
 */
import { type Claim, type Notice, noticeOf } from "./Claim.ts"
import type { FencingToken, LockName } from "./Identifiers.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"

export interface Lost extends Notice {
  readonly lock: LockName
  readonly token: FencingToken
}

const lossesMax = 1_000

/**
 * Records a grant that ended without a release, so that its client is notified if the session survives. A plain
 * `maxHold` expiry is not recorded, because the client has known its time since the grant.
 */
export const recordLoss = (state: LockState, { lock, notice, session, token }: Claim): void => {
  if (notice?.tells !== true || state.sessions.get(session.hash) !== session) return
  if (session.lost.length > lossesMax) return
  state.changing(session).lost = [...session.lost, { lock: lock.name, token: token!, ...noticeOf(notice) }]
}

/**
 * Acknowledges a lost grant when the client releases it. If the session's list of lost grants has overflowed, the list
 * is incomplete and is left unchanged.
 */
export const acknowledgeLoss = (state: LockState, session: Session, lock: LockName, token: FencingToken): void => {
  if (session.lost.length === 0 || session.lost.length > lossesMax) return
  state.changing(session).lost = session.lost.filter((lost) => lost.token !== token || lost.lock !== lock)
}

/**
 * Whether session expiry is the only way to notify the client of its lost locks. That is the case if the client does
 * not support revocation notices, or has too many unacknowledged. The session's renewals are then rejected and not
 * logged, so its other locks expire too.
 */
export const mustExpireToNotify = ({ hears, lost }: Session): boolean => lost.length > (hears ? lossesMax : 0)
