/**
 * Enforces per-account limits on sessions, locks and waiters, and handles an account's sessions when its keys are
 * revoked.
 *
 * Releases, renewals and session ends are never limited, because rejecting them would lose locks.
 */
import type { AccountLimits, AccountUsage } from "./AccountUsage.ts"
import { leaveQueues } from "./BulkWaiterRemoval.ts"
import type { Lock } from "./Lock.ts"
import type { Acquire } from "./LockCommand.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"

type Reached = Extract<LockReply, { readonly _tag: "LimitReached" }>

const reached = (account: string, limit: keyof AccountLimits, count: number, max = Infinity): Reached | undefined =>
  count < max ? undefined : { _tag: "LimitReached", account, limit, max }

/** Returns `LimitReached` if the account may not open another session. */
export const checkSessionLimit = (state: LockState, account: string): Reached | undefined => {
  const limits = state.accounts.limitsOf(account)
  return limits && reached(account, "sessions", state.accounts.of(account)?.sessions ?? 0, limits.sessions)
}

/** Returns `LimitReached` if another grant or waiter would exceed the account's limits. */
export const checkClaimLimits = (
  state: LockState,
  use: AccountUsage,
  lock: Lock | undefined,
  { waitMs, params }: Acquire
): Reached | undefined => {
  const limits = state.accounts.limitsOf(use.name)
  if (limits === undefined) return undefined
  const { mode, take = 1 } = params
  const isFree = state.time >= state.grantsAfter &&
    (lock === undefined || (lock.firstWaiting === undefined && lock.admits({ mode, take })))
  return reached(use.name, "locks", use.holds + use.waits, limits.locks) ??
    (isFree || waitMs === 0 ? undefined : reached(use.name, "waiters", use.waits, limits.waiters))
}

/** Assigns an existing session to an account, once its client has authenticated. */
export const assignAccount = (state: LockState, session: Session, account: string): void => {
  const use = state.accounts.enter(account)
  use.holds += session.holds
  use.waits += session.waits
  use.sessionBytes += session.bytes
  use.claimBytes += session.claimBytes
  state.changing(session).use = use
  state.uses(3)
}

/** Describes an account whose last access key or identity has been revoked. */
export interface Revoked {
  readonly account: string
  /** The caller that revoked the account's credentials. */
  readonly by: string
  /**
   * Whether to end the account's grants immediately. A former holder may then still be running, and only fencing tokens
   * protect the locked resources.
   */
  readonly isNow: boolean
}

/**
 * Removes the waiters of revoked accounts and rejects further renewals of their sessions. The accounts keep their locks
 * until those sessions expire. The sessions are scanned only once, because one entry can revoke hundreds of accounts.
 */
export const revoke = (state: LockState, revoked: ReadonlyArray<Revoked>): void => {
  const active = revoked.filter(({ account }) => state.accounts.of(account) !== undefined)
  if (active.length === 0) return
  const sessionsByAccount = Map.groupBy(state.sessionOrder.from(0), ({ account }) => account)
  for (const { account, by, isNow } of active) {
    for (const session of sessionsByAccount.get(account) ?? []) {
      // An earlier revocation in the same entry may have ended the session.
      if (state.sessions.get(session.hash) !== session) continue
      state.changing(session).revocation = { by, reason: "revoked", until: 0 }
      state.sessionsToNotify.add(session.hash)
      if (isNow) state.endSession(session, "expired")
      else leaveQueues(state, session)
    }
  }
}
