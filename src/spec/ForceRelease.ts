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
import { type Claim, type Session, settle, settlePlain, type State, takenOf, takeOf, type Taker } from "./State.ts"

export const free = (state: State, command: Free): void => {
  const { lock: name, request, token } = command
  const holders = holdersOf(state, name)
  const named = token === undefined ? holders : holders.filter((claim) => claim.token === token)
  const [holder, another] = named
  if (holder === undefined) return settlePlain(state, request, "NotHolder")
  if (another !== undefined) return settle(state, request, { _tag: "TokenNeeded", holders: holders.length })
  const asked = hurried(holder, command)
  if (asked.dryRun !== true && !mayTake(holder, asked)) return settlePlain(state, request, "EndsOthers")
  const before = { session: { ...holder.session }, claim: { ...holder } }
  const isTrial = asked.dryRun === true && asked.withinMs > 0
  const outcome = asked.dryRun === true && !isTrial ? endedAtOnce(holder, asked) : takeBack(state, holder, asked)
  if (isTrial) {
    Object.assign(holder.session, before.session)
    Object.assign(holder, before.claim)
  }
  settle(state, request, { _tag: "Freed", ...outcome })
}

const hurried = <T extends Taking>({ session }: Claim, asked: T): T =>
  session.isLeft ? { ...asked, withinMs: 0, tells: false } : asked

const endedAtOnce = (holder: Claim, asked: Taking) => ({
  endsInMs: 0,
  alsoEnds: asked.wholeSession === true || (asked.tells === true && !isTold(holder, asked))
    ? otherLocksOf(holder.session, holder.lock.name)
    : []
})

const isTold = ({ session, token }: Claim, { hearing }: Taking): boolean => hearing?.includes(token) ?? session.hears

const holdersOf = (state: State, name: string): ReadonlyArray<Claim> =>
  state.locks.get(name)?.claims.filter(({ phase }) => phase === "held") ?? []

/** Checks permissions: a force-release that ends a whole session needs permission for every lock of that session. */
const mayTake = (holder: Claim, asked: Taking): boolean => {
  const { mayEnd = ["*"], wholeSession, withinMs } = asked
  if (wholeSession !== true && (withinMs === 0 || isTold(holder, asked))) return true
  return otherLocksOf(holder.session, holder.lock.name).every((name) =>
    mayEnd.some((one) => one === name || (one.endsWith("*") && name.startsWith(one.slice(0, -1))))
  )
}

/**
 * Force-releases the grants that block an acquire, oldest first, until enough permits are free. Does nothing for a
 * non-blocking acquire with a grace period. Returns false if the caller lacks permission.
 */
export const takeBackFor = (state: State, claim: Claim): boolean => {
  const { asked: { hearing, mayEnd, tells = false, waitMs, wish: { mode, takeBackMs: withinMs } }, lock, session } =
    claim
  const by = session.account ?? session.label
  if (withinMs === undefined || (waitMs === 0 && withinMs > 0)) return true
  const taken = takenOf(lock)
  const isOtherMode = taken[0]?.asked.wish.mode !== mode
  let missing = takeOf(claim) - lock.permits + taken.reduce((sum, other) => sum + takeOf(other), 0)
  const blocking: Array<Claim> = []
  for (const holder of holdersOf(state, lock.name)) {
    if (!isOtherMode && missing <= 0) break
    missing -= takeOf(holder)
    blocking.push(holder)
  }
  const taking = { withinMs, by, tells, ...(hearing && { hearing }), ...(mayEnd && { mayEnd }) }
  if (!blocking.every((holder) => mayTake(holder, hurried(holder, taking)))) return false
  for (const holder of blocking) if (holder.phase === "held") takeBack(state, holder, hurried(holder, taking))
  wake(state)
  return true
}

type Taking = Pick<Free, "by" | "hearing" | "mayEnd" | "reason" | "tells" | "wholeSession" | "withinMs">

const takeBack = (state: State, holder: Claim, asked: Taking) => {
  const { by, reason, tells = false, wholeSession = false, withinMs } = asked
  const { session } = holder
  const taker: Taker = reason === undefined ? { by } : { by, reason }
  if (wholeSession) return takeSession(state, holder, taker, withinMs)
  if (withinMs === 0) {
    const outcome = endedAtOnce(holder, asked)
    Object.assign(holder, { notice: taker, tells })
    expire(state, holder)
    return outcome
  }
  if (!isTold(holder, asked)) return takeSession(state, holder, taker, withinMs)
  const end = Math.max(state.time + withinMs, session.deadline === Infinity ? 0 : session.deadline)
  if (end < holder.deadline) Object.assign(holder, { deadline: end, notice: taker, tells })
  return { endsInMs: holder.deadline - state.time, alsoEnds: [] }
}

const takeSession = (state: State, { lock, session }: Claim, taker: Taker, withinMs: number) => {
  const alsoEnds = otherLocksOf(session, lock.name)
  if (withinMs === 0) {
    endSession(state, session, "expired")
    return { endsInMs: 0, alsoEnds }
  }
  const isEndless = session.ttlMs === Infinity
  // A session without expiry ends as if it had just been renewed for the last time.
  if (isEndless) Object.assign(session, { ttlMs: withinMs, deadline: state.time + withinMs })
  const until = isEndless ? state.time : state.time + withinMs
  if (session.takenBack === undefined || until < session.takenBack.until) session.takenBack = { ...taker, until }
  // The last renewal may come at the very end of the grace period.
  const end = Math.max(session.deadline, session.takenBack.until + session.ttlMs)
  return { endsInMs: end - state.time, alsoEnds }
}

const otherLocksOf = ({ claims }: Session, name: string): ReadonlyArray<string> => {
  const names = new Set(claims.filter(({ phase }) => phase === "held").map(({ lock }) => lock.name))
  return [...names].filter((other) => other !== name)
}

/** Returns the revocation notices to include in the reply to a session renewal. */
export const noticesTo = ({ time }: State, { claims, lost, takenBack }: Session): ReadonlyArray<Notice> => [
  ...claims.filter(({ notice, phase }) => phase === "held" && (takenBack ?? notice) !== undefined)
    .map(({ deadline, lock, notice, token }) => {
      const { by, reason } = (takenBack ?? notice)!
      const endsInMs = Math.max(0, Math.min(deadline, takenBack?.until ?? Infinity) - time)
      return { lock: lock.name, token, endsInMs, by, ...(reason !== undefined && { reason }) }
    }),
  ...lost.map((one) => ({ ...one, endsInMs: 0 }))
]
