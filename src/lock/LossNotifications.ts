/**
 * Notifies clients of grants that ended without a release. Every renewal reply reports the loss until the client
 * acknowledges it by releasing the lock, which shows that it no longer relies on the grant.
 *
 * None of this affects who holds a lock. Nodes of earlier releases do not track losses, and still have the same locks.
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
 * Records a grant that ended without a release. If the session survives, its client must be notified, whatever ended
 * the grant. The exception is a plain `maxHold` expiry, which the client has known about since the grant.
 */
export const lose = (state: LockState, { lock, notice, session, token }: Claim): void => {
  if (notice?.tells !== true || state.sessions.get(session.hash) !== session) return
  if (session.lost.length > lossesMax) return
  state.changing(session).lost = [...session.lost, { lock: lock.name, token: token!, ...noticeOf(notice) }]
}

/** Acknowledges a loss when the client releases the grant. An overflowed list is incomplete, so it is left as is. */
export const answer = (state: LockState, session: Session, lock: LockName, token: FencingToken): void => {
  if (session.lost.length === 0 || session.lost.length > lossesMax) return
  state.changing(session).lost = session.lost.filter((lost) => lost.token !== token || lost.lock !== lock)
}

/**
 * Whether the client can learn of its losses only through session expiry, because it does not support notices or has
 * left too many unacknowledged. Its renewals are then rejected, and the leader does not log them (see `addressed`), so
 * its other locks expire.
 */
export const isDisowned = ({ hears, lost }: Session): boolean => lost.length > (hears ? lossesMax : 0)
