/**
 * Rewrites a command into the form that the leader appends to the log. Everything that depends on client and node
 * versions is decided here, so that a logged command has the same effect on every node.
 */
import { acquireParamsOf, dropZeroGracePeriod } from "./AcquireParams.ts"
import type { Claim } from "./Claim.ts"
import { grantsOf, mayForceRelease } from "./ForceReleaseRules.ts"
import { type FencingToken, type LockName, ownToken, type SessionHash } from "./Identifiers.ts"
import type { Acquire, Free, LockCommand, Release, RenewSession } from "./LockCommand.ts"
import { claim } from "./LockReader.ts"
import type { LockState } from "./LockState.ts"
import { mustExpireToNotify } from "./LossNotifications.ts"
import { accountOf } from "./MemoryQuota.ts"

/**
 * Rewrites a command into the form that the leader logs. With authentication enabled, it also prevents an account from
 * interfering with the locks of other accounts.
 */
export const prepareForLog = (state: LockState, command: LockCommand, requiresAuthentication: boolean): LockCommand => {
  switch (command._tag) {
    case "RenewSession":
      return renewalOf(state, command)
    case "Acquire":
      return acquireOf(state, requiresAuthentication ? restrictHolding(state, command) : command)
    case "Free":
      return freeOf(state, command)
    case "Release":
      return command.token === ownToken ? releaseOf(state, command) : command
    default:
      return command
  }
}

/**
 * Makes a renewal fail when the client has lost a lock and can learn of the loss only through session expiry. To cause
 * the failure, the renewal's session hash is replaced with a hash that matches no session.
 */
const renewalOf = (state: LockState, command: RenewSession): RenewSession => {
  const session = state.sessions.get(command.session)
  return session !== undefined && mustExpireToNotify(session) ? { ...command, session: "" as SessionHash } : command
}

/**
 * Normalizes the `takeBackMs` field of an acquire. The leader must do this because a node that runs another release may
 * forward the field unchanged from the client.
 */
const acquireOf = (state: LockState, command: Acquire): Acquire => {
  const { takeBackMs } = command.params
  if (takeBackMs === undefined) return command
  return takeBackMs === 0
    ? { ...command, params: acquireParamsOf(dropZeroGracePeriod(command.params)) }
    : { ...command, ...noticeFields(holdersOf(state, command)) }
}

/**
 * Removes the locks of other accounts from an acquire's `holding` list. With a false list, a caller could make another
 * account's holders appear deadlocked, which would fail the acquires that wait for them. All unauthenticated callers
 * count as one account.
 */
const restrictHolding = (state: LockState, command: Acquire): Acquire => {
  const { holding } = command.params
  if (holding === undefined) return command
  const account = accountOf(state, command)
  const isOwn = ({ name, token }: typeof holding[number]): boolean => {
    const holder = state.locks.get(name as LockName)?.findHolder(token as FencingToken)
    return holder !== undefined && holder.session.account === account
  }
  return holding.every(isOwn)
    ? command
    : { ...command, params: acquireParamsOf({ ...command.params, holding: holding.filter(isOwn) }) }
}

/**
 * Adds the holder's fencing token to a force-release command, if exactly one holder matches. The token prevents a
 * duplicate of the command from releasing the next holder.
 */
const freeOf = (state: LockState, command: Free): Free => {
  const holders = holdersOf(state, command)
  const fields = noticeFields(holders)
  const matching = command.token === undefined ? holders : holders.filter(({ token }) => token === command.token)
  const [holder, another] = matching
  if (holder === undefined || another !== undefined) return { ...command, ...fields }
  const resolved = { ...command, ...fields, token: holder.token! }
  // If the holder's client can learn of the loss only through session expiry, the session's other locks end too. A
  // caller that may not end those must be rejected even for an immediate force-release. The state machine rejects
  // it only if `withinMs` is positive, and the effect of a released entry format cannot change.
  const isRefused = command.withinMs === 0 && command.dryRun !== true &&
    !mayForceRelease(holder, { ...resolved, withinMs: 1 })
  return isRefused ? { ...resolved, withinMs: 1 } : resolved
}

/**
 * Replaces the `ownToken` placeholder in a release with the token of the current grant. The same owner may get a new
 * grant before the release is applied, and the real token keeps the release from ending that new grant.
 */
const releaseOf = (state: LockState, command: Release): Release => {
  const token = claim(state, command.lock, command.session, command.owner ?? "")?.token ?? null
  return token === null ? command : { ...command, token }
}

const holdersOf = (state: LockState, { lock }: Acquire | Free): ReadonlyArray<Claim> => {
  const existing = state.locks.get(lock)
  return existing === undefined ? [] : grantsOf(existing)
}

/**
 * Returns the command fields that control revocation notices. `notifiableTokens` lists the holders that are known to
 * support notices. `repeatsNotice` makes each notice repeat until the client acknowledges it.
 */
const noticeFields = (
  holders: ReadonlyArray<Claim>
): { readonly notifiableTokens: Array<FencingToken>; readonly repeatsNotice: true } => ({
  notifiableTokens: holders.filter(({ session }) => session.supportsNotices).map(({ token }) => token!),
  repeatsNotice: true
})
