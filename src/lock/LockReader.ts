/**
 * Reads of the lock tables: a single lock, pages of locks and sessions, and token checks.
 *
 * A read returns a copy, changes nothing, and takes time proportional to its result. Only `holders` exposes session
 * hashes, and no read exposes session IDs, so a reader cannot impersonate a listed session.
 */
import { compareUtf8 } from "../data/Utf8Order.ts"
import type { FencingToken, LockName, Owner, SessionHash } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"
import type {
  HolderWithSession,
  LockPage,
  LockPageOptions,
  LockView,
  OwnClaim,
  Place,
  SessionDetail,
  SessionPage,
  SessionPageOptions,
  SessionView
} from "./LockView.ts"
import { accountField, holdersOf, lease, lockDelayLeft, minimumHoldField } from "./ReplyBuilders.ts"
import type { Session } from "./Session.ts"

export const lock = (state: LockState, name: LockName, now: number): LockView => {
  const found = state.locks.get(name)
  return found === undefined ? idleView(state, name, now) : lockView(state, found, now)
}

export const locks = (state: LockState, options: LockPageOptions, now: number): LockPage => {
  const page = pageOf(state, options)
  return { locks: page.locks.map((found) => lockView(state, found, now)), cursor: page.cursor }
}

/** The records of a page, which are not copies. */
export const pageOf = (state: LockState, options: LockPageOptions) => {
  const { cursor = "", limit, prefix = "" } = options
  const page: Array<Lock> = []
  // Names with the prefix are contiguous, and none sorts before the prefix itself.
  for (const found of state.lockOrder.from(compareUtf8(cursor, prefix) < 0 ? prefix : cursor)) {
    if (!found.name.startsWith(prefix)) break
    if (found.name === options.cursor) continue
    if (page.length === limit) return { locks: page, cursor: page.at(-1)?.name ?? null }
    page.push(found)
  }
  return { locks: page, cursor: null }
}

export const sessions = (state: LockState, { cursor = 0, limit }: SessionPageOptions, now: number): SessionPage => {
  const page: Array<SessionView> = []
  let last = cursor
  for (const session of state.sessionOrder.from(cursor + 1)) {
    if (page.length === limit) return { sessions: page, cursor: last }
    page.push(sessionView(session, now))
    last = session.order
  }
  return { sessions: page, cursor: null }
}

export const holders = (state: LockState, name: LockName, now: number): ReadonlyArray<HolderWithSession> => {
  const found = state.locks.get(name)
  if (found === undefined) return []
  return holdersOf(found, now).map((holder) => ({ ...holder, session: found.findHolder(holder.token)!.session.hash }))
}

export const check = (state: LockState, name: LockName, token: FencingToken): boolean =>
  state.locks.get(name)?.findHolder(token) !== undefined

/** The grant or waiter of this session and owner; null if there is none. */
export const claim = (state: LockState, name: LockName, hash: SessionHash, owner: Owner): OwnClaim | null => {
  const session = state.sessions.get(hash)
  const found = session && state.locks.get(name)?.find(session, owner)
  if (found === undefined) return null
  const { token = null, params: { value } } = found
  return value === undefined ? { token } : { token, value }
}

/** Returns the session with the given hash, or null if it does not exist. */
export const session = (state: LockState, hash: SessionHash, now: number): SessionDetail | null => {
  const found = state.sessions.get(hash)
  if (found === undefined) return null
  const claims: Array<SessionDetail["claims"][number]> = []
  for (let claim = found.firstClaim; claim !== undefined; claim = claim.nextOfSession) {
    const key = claim.key?.name
    claims.push({ lock: claim.lock.name, owner: claim.owner, ...(key !== undefined && { key }) })
  }
  return { ...lease(found, now), claims }
}

/**
 * Returns the queue position of a session and owner, or null if that owner is not waiting. The cost is linear in the
 * position.
 */
export const place = (
  state: LockState,
  name: LockName,
  hash: SessionHash,
  owner: Owner,
  now: number
): Place | null => {
  const session = state.sessions.get(hash)
  const lock = state.locks.get(name)
  const claim = session && lock?.find(session, owner)
  if (session === undefined || claim?.phase !== "waiting") return null
  let position = 1
  for (let before = claim.previous; before?.phase === "waiting"; before = before.previous) position++
  return {
    position,
    waitedMs: Math.max(0, now - claim.since),
    ...lease(session, now),
    isImplicit: session.boundTo !== undefined
  }
}

/** Returns the view of a lock that is not in use. Idle locks are not stored, so their views differ only in the name. */
const idleView = (state: LockState, name: LockName, now: number): LockView => ({
  name,
  mode: null,
  permits: 1,
  holders: [],
  queueLength: 0,
  lockDelayLeftMs: lockDelayLeft(state, undefined, now),
  lastToken: null
})

export const lockView = (state: LockState, lock: Lock, now: number): LockView => ({
  name: lock.name,
  mode: lock.mode ?? null,
  permits: lock.permits,
  holders: holdersOf(lock, now),
  queueLength: lock.waiting,
  lockDelayLeftMs: lockDelayLeft(state, lock, now),
  lastToken: lock.lastToken ?? null
})

const sessionView = (session: Session, now: number): SessionView => ({
  label: session.label,
  ...lease(session, now),
  holds: session.holds,
  waits: session.waits,
  ...minimumHoldField(session),
  ...accountField(session)
})

export const waitersAhead = (state: LockState, name: LockName, session: SessionHash, owner: Owner): number =>
  claim(state, name, session, owner) === null ? state.locks.get(name)?.waiting ?? 0 : 0

/** A client stops using a lease after this share of its TTL. */
const usableShareOfTtl = 0.9

export const renewalSlack = (state: LockState, hash: SessionHash): number => {
  const session = state.sessions.get(hash)
  if (session === undefined || session.isEndless) return 0
  const elapsedMillis = session.ttlMs - (session.deadline - state.time)
  return Math.min(elapsedMillis, usableShareOfTtl * session.ttlMs - elapsedMillis)
}
