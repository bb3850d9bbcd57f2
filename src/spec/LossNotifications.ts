/**
 * Grants that ended without a release. Every renewal reply reports the loss until the client acknowledges it by
 * releasing the lock, which shows that it no longer relies on the grant.
 */
import type { Claim, Session, State } from "./State.ts"

const lossesMax = 1_000

/** Records a lost grant. With too many unacknowledged losses, the session itself is irrevocably lost. */
export const lose = (state: State, { lock, notice, session, tells, token }: Claim): void => {
  if (!tells || notice === undefined || !state.sessions.has(session.id) || session.lost.length > lossesMax) return
  session.lost.push({ lock: lock.name, token, ...notice })
}

export const answer = (session: Session, lock: string, token: number): void => {
  if (session.lost.length > lossesMax) return
  session.lost = session.lost.filter((one) => one.lock !== lock || one.token !== token)
}

/**
 * Whether the client can learn of its losses only through session expiry. Its renewals are then rejected, and the
 * leader does not log them, so its other locks expire.
 */
export const isDisowned = ({ hears, lost }: Session): boolean => lost.length > (hears ? lossesMax : 0)
