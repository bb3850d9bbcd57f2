/**
 * The rules for force-releasing a lock.
 *
 * Unless `withinMs` is 0, the lock is not granted again while its holder may still rely on it. A client that supports
 * revocation notices loses only this lock. Any other client loses its whole session, because its renewals are rejected.
 * After the grant has ended, every renewal reports the loss until the client releases the lock. A lock in its minimum
 * hold ends immediately, because no client relies on it.
 */
import type { Free, Notice } from "./Commands.ts"
import { endSession, expire } from "./Expiry.ts"
import { wake } from "./Grants.ts"
import { type Claim, permitsOf, type Revoker, type Session, settle, settlePlain, type State, takenOf } from "./State.ts"

export const free = (state: State, command: Free): void => {
  const { lock: name, request, token } = command
  const holders = holdersOf(state, name)
  const named = token === undefined ? holders : holders.filter((claim) => claim.token === token)
  const [holder, another] = named
  if (holder === undefined) return settlePlain(state, request, "NotHolder")
  if (another !== undefined) return settle(state, request, { _tag: "TokenNeeded", holders: holders.length })
  const options = skipGraceIfClientLeft(holder, command)
  if (options.dryRun !== true && !isPermitted(holder, options)) return settlePlain(state, request, "EndsOthers")
  const before = { session: { ...holder.session }, claim: { ...holder } }
  const isTrial = options.dryRun === true && options.withinMs > 0
  const outcome = options.dryRun === true && !isTrial
    ? immediateOutcome(holder, options)
    : revokeGrant(state, holder, options)
  if (isTrial) {
    Object.assign(holder.session, before.session)
    Object.assign(holder, before.claim)
  }
  settle(state, request, { _tag: "Freed", ...outcome })
}

const skipGraceIfClientLeft = <T extends ForceReleaseOptions>({ session }: Claim, options: T): T =>
  session.hasClientLeft ? { ...options, withinMs: 0, repeatsNotice: false } : options

const immediateOutcome = (holder: Claim, options: ForceReleaseOptions) => ({
  endsInMs: 0,
  alsoEnds: options.wholeSession === true || (options.repeatsNotice === true && !canBeNotified(holder, options))
    ? otherLocksOf(holder.session, holder.lock.name)
    : []
})

const canBeNotified = ({ session, token }: Claim, { notifiableTokens }: ForceReleaseOptions): boolean =>
  notifiableTokens?.includes(token) ?? session.supportsNotices

const holdersOf = (state: State, name: string): ReadonlyArray<Claim> =>
  state.locks.get(name)?.claims.filter(({ phase }) => phase === "held") ?? []

/** Checks permissions: a force-release that ends a whole session needs permission for every lock of that session. */
const isPermitted = (holder: Claim, options: ForceReleaseOptions): boolean => {
  const { mayEnd = ["*"], wholeSession, withinMs } = options
  if (wholeSession !== true && (withinMs === 0 || canBeNotified(holder, options))) return true
  return otherLocksOf(holder.session, holder.lock.name).every((name) =>
    mayEnd.some((one) => one === name || (one.endsWith("*") && name.startsWith(one.slice(0, -1))))
  )
}

/**
 * Force-releases the grants that block an acquire, oldest first, until enough permits are free. Does nothing for a
 * non-blocking acquire with a grace period. Returns false if the caller lacks permission.
 */
export const forceReleaseBlockers = (state: State, claim: Claim): boolean => {
  const {
    command: { notifiableTokens, mayEnd, repeatsNotice = false, waitMs, params: { mode, takeBackMs: withinMs } },
    lock,
    session
  } = claim
  const by = session.account ?? session.label
  if (withinMs === undefined || (waitMs === 0 && withinMs > 0)) return true
  const taken = takenOf(lock)
  const isOtherMode = taken[0]?.command.params.mode !== mode
  let missing = permitsOf(claim) - lock.permits + taken.reduce((sum, other) => sum + permitsOf(other), 0)
  const blocking: Array<Claim> = []
  for (const holder of holdersOf(state, lock.name)) {
    if (!isOtherMode && missing <= 0) break
    missing -= permitsOf(holder)
    blocking.push(holder)
  }
  const options = {
    withinMs,
    by,
    repeatsNotice,
    ...(notifiableTokens && { notifiableTokens }),
    ...(mayEnd && { mayEnd })
  }
  if (!blocking.every((holder) => isPermitted(holder, skipGraceIfClientLeft(holder, options)))) return false
  for (const holder of blocking) {
    if (holder.phase === "held") revokeGrant(state, holder, skipGraceIfClientLeft(holder, options))
  }
  wake(state)
  return true
}

type ForceReleaseOptions = Pick<
  Free,
  "by" | "notifiableTokens" | "mayEnd" | "reason" | "repeatsNotice" | "wholeSession" | "withinMs"
>

const revokeGrant = (state: State, holder: Claim, options: ForceReleaseOptions) => {
  const { by, reason, repeatsNotice = false, wholeSession = false, withinMs } = options
  const { session } = holder
  const revoker: Revoker = reason === undefined ? { by } : { by, reason }
  if (wholeSession) return revokeSession(state, holder, revoker, withinMs)
  if (withinMs === 0) {
    const outcome = immediateOutcome(holder, options)
    Object.assign(holder, { notice: revoker, repeatsNotice })
    expire(state, holder)
    return outcome
  }
  if (!canBeNotified(holder, options)) return revokeSession(state, holder, revoker, withinMs)
  const end = Math.max(state.time + withinMs, session.deadline === Infinity ? 0 : session.deadline)
  if (end < holder.deadline) Object.assign(holder, { deadline: end, notice: revoker, repeatsNotice })
  return { endsInMs: holder.deadline - state.time, alsoEnds: [] }
}

const revokeSession = (state: State, { lock, session }: Claim, revoker: Revoker, withinMs: number) => {
  const alsoEnds = otherLocksOf(session, lock.name)
  if (withinMs === 0) {
    endSession(state, session, "expired")
    return { endsInMs: 0, alsoEnds }
  }
  const hasNoTtl = session.ttlMs === Infinity
  // A session without expiry ends as if it had just been renewed for the last time.
  if (hasNoTtl) Object.assign(session, { ttlMs: withinMs, deadline: state.time + withinMs })
  const until = hasNoTtl ? state.time : state.time + withinMs
  if (session.revocation === undefined || until < session.revocation.until) session.revocation = { ...revoker, until }
  // The last renewal may come at the very end of the grace period.
  const end = Math.max(session.deadline, session.revocation.until + session.ttlMs)
  return { endsInMs: end - state.time, alsoEnds }
}

const otherLocksOf = ({ claims }: Session, name: string): ReadonlyArray<string> => {
  const names = new Set(claims.filter(({ phase }) => phase === "held").map(({ lock }) => lock.name))
  return [...names].filter((other) => other !== name)
}

/** Returns the revocation notices to include in the reply to a session renewal. */
export const noticesFor = ({ time }: State, { claims, lost, revocation }: Session): ReadonlyArray<Notice> => [
  ...claims.filter(({ notice, phase }) => phase === "held" && (revocation ?? notice) !== undefined)
    .map(({ deadline, lock, notice, token }) => {
      const { by, reason } = (revocation ?? notice)!
      const endsInMs = Math.max(0, Math.min(deadline, revocation?.until ?? Infinity) - time)
      return { lock: lock.name, token, endsInMs, by, ...(reason !== undefined && { reason }) }
    }),
  ...lost.map((one) => ({ ...one, endsInMs: 0 }))
]
