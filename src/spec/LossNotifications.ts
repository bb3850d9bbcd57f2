/**
 * Tracks grants that ended without a release. Every renewal reply reports the loss until the client acknowledges it.
 * The client acknowledges by releasing the lock, which shows that it has stopped using the lock.
 */
import type { Claim, Session, State } from "./State.ts"

const lossesMax = 1_000

/**
 * Records that a session lost a grant to a force-release. Once a session has too many unacknowledged losses, no more
 * are recorded, and the session must expire.
 */
export const recordLoss = (state: State, { lock, notice, session, repeatsNotice, token }: Claim): void => {
  if (!repeatsNotice || notice === undefined || !state.sessions.has(session.id) || session.lost.length > lossesMax) {
    return
  }
  session.lost.push({ lock: lock.name, token, ...notice })
}

export const acknowledgeLoss = (session: Session, lock: string, token: number): void => {
  if (session.lost.length > lossesMax) return
  session.lost = session.lost.filter((one) => one.lock !== lock || one.token !== token)
}

/**
 * Whether the session must expire because that is the only way to tell its client about lost locks. Renewals of such a
 * session are rejected without being logged, so the session's other locks expire too.
 */
export const mustExpire = ({ supportsNotices, lost }: Session): boolean =>
  lost.length > (supportsNotices ? lossesMax : 0)
