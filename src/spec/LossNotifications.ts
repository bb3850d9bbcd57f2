/**
 * Grants that ended without a release. Every renewal reply reports the loss until the client acknowledges it by
 * releasing the lock, which shows that it no longer relies on the grant.
 */
import type { Claim, Session, State } from "./State.ts"

const lossesMax = 1_000

/** Records a force-released grant. If a session has too many unacknowledged losses, the session is lost for good. */
export const recordLoss = (state: State, { lock, notice, session, tells, token }: Claim): void => {
  if (!tells || notice === undefined || !state.sessions.has(session.id) || session.lost.length > lossesMax) return
  session.lost.push({ lock: lock.name, token, ...notice })
}

export const acknowledgeLoss = (session: Session, lock: string, token: number): void => {
  if (session.lost.length > lossesMax) return
  session.lost = session.lost.filter((one) => one.lock !== lock || one.token !== token)
}

/**
 * Whether the session must expire because its client cannot be notified of its lost grants in any other way. Renewals
 * of such a session are rejected and not logged, so its other locks expire too.
 */
export const mustExpire = ({ supportsNotices, lost }: Session): boolean =>
  lost.length > (supportsNotices ? lossesMax : 0)
