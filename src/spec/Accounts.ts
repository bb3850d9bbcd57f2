/**
 * Accounts: session ownership, limits, and the effect of revoking an account's keys.
 *
 * A limit never rejects a release, a renewal or the end of a session.
 */
import type { Acquire, LimitReached, Limits, Revoked } from "./Commands.ts"
import { endSession, leaveQueues } from "./Expiry.ts"
import { fits } from "./Grants.ts"
import { type Session, type State, takenOf } from "./State.ts"

const sessionsOf = ({ sessions }: State, account: string): ReadonlyArray<Session> =>
  [...sessions.values()].filter((session) => session.account === account)

const reached = (state: State, account: string, limit: keyof Limits, has: number): LimitReached | undefined => {
  const max = state.limitsOf(account)[limit]
  return max === undefined || has < max ? undefined : { _tag: "LimitReached", account, limit, max }
}

export const checkSessionLimit = (state: State, account: string | undefined): LimitReached | undefined =>
  account === undefined ? undefined : reached(state, account, "sessions", sessionsOf(state, account).length)

/**
 * Returns the account limit that a new acquire would exceed. The waiter limit applies only if the acquire must wait.
 */
export const checkClaimLimits = (state: State, { account }: Session, command: Acquire): LimitReached | undefined => {
  if (account === undefined) return undefined
  const claims = sessionsOf(state, account).flatMap((session) => session.claims)
  const waits = claims.filter(({ phase }) => phase === "waiting").length
  return reached(state, account, "locks", claims.length) ??
    (command.waitMs === 0 || isFree(state, command) ? undefined : reached(state, account, "waiters", waits))
}

const isFree = ({ grantsAfter, locks, time }: State, command: Acquire): boolean => {
  const lock = locks.get(command.lock)
  if (time < grantsAfter) return false
  const isWaitedFor = lock?.claims.some(({ phase }) => phase === "waiting") === true
  return !isWaitedFor && (lock === undefined || fits(lock, takenOf(lock), { command }))
}

/** Removes a revoked account's waiters and stops renewing its sessions. The account's locks expire with their TTL. */
export const revoke = (state: State, { account, by, isNow }: Revoked): void => {
  for (const session of sessionsOf(state, account)) {
    session.revocation = { by, reason: "revoked", until: 0 }
    if (isNow) endSession(state, session, "expired")
    leaveQueues(state, session)
  }
}
