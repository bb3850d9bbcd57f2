/**
 * Notifies clients of grants that ended without a release. Every renewal reply reports the loss until the client
 * acknowledges it. The client acknowledges by releasing the lock, which shows that it has stopped using the lock.
 *
 * These notifications never affect who holds a lock.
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
 * Records a grant that ended without a release. If the session survives, later renewals report the loss to the client.
 * A grant that simply reached its `maxHold` is not recorded, because the client knew that deadline in advance.
 */
export const recordLoss = (state: LockState, { lock, notice, session, token }: Claim): void => {
  if (notice?.repeatsNotice !== true || state.sessions.get(session.hash) !== session) return
  if (session.lost.length > lossesMax) return
  state.changing(session).lost = [...session.lost, { lock: lock.name, token: token!, ...noticeOf(notice) }]
}

/**
 * Removes a lost grant from the session's list when the client releases that grant. A list that has overflowed is
 * incomplete, and is never changed again.
 */
export const acknowledgeLoss = (state: LockState, session: Session, lock: LockName, token: FencingToken): void => {
  if (session.lost.length === 0 || session.lost.length > lossesMax) return
  state.changing(session).lost = session.lost.filter((lost) => lost.token !== token || lost.lock !== lock)
}

/**
 * Whether the session must expire so that its client learns of lost locks. This is necessary if the client does not
 * support revocation notices, or has too many unacknowledged notices. Renewals of such a session are rejected without
 * being logged, so the session's other locks expire too.
 */
export const mustExpireToNotify = ({ supportsNotices, lost }: Session): boolean =>
  lost.length > (supportsNotices ? lossesMax : 0)
