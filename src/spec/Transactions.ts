/**
 * Conditional changes of several locks at once. A transaction takes effect completely or not at all.
 */
import { acquire } from "./Acquire.ts"
import type { LimitReached, LockChange, Reply, Transact, TransactBatch, Transaction } from "./Commands.ts"
import { endSession, free } from "./Expiry.ts"
import { wake } from "./Grants.ts"
import { mustExpire } from "./LossNotifications.ts"
import { consumeChangeRevision } from "./Revisions.ts"
import { hasGraceElapsed, ttlFor } from "./Sessions.ts"
import { type Claim, settle, type State } from "./State.ts"

export const transact = (state: State, command: Transact): void =>
  settle(state, command.request, attempt(state, command, command.request))

export const transactBatch = (state: State, { request, steps }: TransactBatch): void => {
  const results: Array<ReadonlyArray<number> | null> = []
  for (const [at, step] of steps.entries()) {
    const isInUse = step.changes.some(({ _tag, lock }) => _tag === "Take" && state.locks.has(lock))
    if (step.ifFree && isInUse && state.time >= state.grantsAfter) {
      results.push(null)
      continue
    }
    state.deletion = undefined
    const reply = attempt(state, step, `${request}/step ${at}`)
    if (reply._tag !== "Transacted") break
    results.push(reply.tokens)
    wake(state)
  }
  settle(state, request, { _tag: "BatchTransacted", steps: results })
}

const attempt = (state: State, { changes, expect }: Transaction, request: string): Reply => {
  const isMet = expect.every(({ busy, deadline, lock, session, token }) => {
    const holder = firstHolder(state, lock)
    return holder?.session.id === session && (token === undefined || holder?.token === token) &&
      (deadline === undefined || holder?.session.deadline === deadline) &&
      (busy === undefined || busy === state.locks.has(lock))
  })
  if (!isMet || !changes.every((change, at) => isPossible(state, change, changes.slice(0, at)))) {
    return { _tag: "Conflict" }
  }
  const limit = changes.map((change, at) => limitFor(state, change, changes.slice(0, at))).find(Boolean)
  if (limit !== undefined) return limit
  if (changes.some((change) => isRevoked(state, change))) return { _tag: "SessionExpired", lives: "taken-back" }
  return { _tag: "Transacted", tokens: changes.flatMap((change, at) => apply(state, change, `${request}/take ${at}`)) }
}

const firstHolder = (state: State, lock: string): Claim | undefined =>
  state.locks.get(lock)?.claims.find(({ phase }) => phase === "held")

const sessionsOf = (change: LockChange): ReadonlyArray<string> =>
  change._tag === "Update" && change.newSession !== undefined ? [change.session, change.newSession] : [change.session]

/** Whether a change can be applied. Each change in a transaction must use a different lock and different sessions. */
const isPossible = (state: State, change: LockChange, earlier: ReadonlyArray<LockChange>): boolean => {
  const sessions = sessionsOf(change)
  if (earlier.some((one) => one.lock === change.lock || sessionsOf(one).some((id) => sessions.includes(id)))) {
    return false
  }
  if (change._tag === "Take") {
    return state.time >= state.grantsAfter && !state.locks.has(change.lock) && !state.sessions.has(change.session)
  }
  return firstHolder(state, change.lock)?.session.id === change.session &&
    sessions.slice(1).every((id) => !state.sessions.has(id))
}

const limitFor = (state: State, change: LockChange, earlier: ReadonlyArray<LockChange>): LimitReached | undefined => {
  if (change._tag !== "Take" || change.account === undefined) return undefined
  const { account } = change
  const added = earlier.filter((one) => one._tag === "Take" && one.account === account).length
  const own = [...state.sessions.values()].filter((session) => session.account === account)
  const { locks = Infinity, sessions = Infinity } = state.limitsOf(account)
  if (own.length + added >= sessions) return { _tag: "LimitReached", account, limit: "sessions", max: sessions }
  const isFull = own.flatMap(({ claims }) => claims).length + added >= locks
  return isFull ? { _tag: "LimitReached", account, limit: "locks", max: locks } : undefined
}

const isRevoked = (state: State, change: LockChange): boolean => {
  if (change._tag !== "Update" || change.ttlMs === undefined) return false
  const session = state.sessions.get(change.session)!
  return session.hasClientLeft || hasGraceElapsed(state, session) || mustExpire(session) ||
    ttlFor(session, change.ttlMs) < change.ttlMs
}

/** Applies one change of a transaction. Returns the new fencing token for a `Take`, and an empty array otherwise. */
const apply = (state: State, change: LockChange, request: string): ReadonlyArray<number> => {
  if (change._tag === "Take") {
    const { _tag, lock, session, value, ...implicitSession } = change
    const params = { mode: "exclusive", permits: 1, lockDelayMs: 0, value } as const
    acquire(state, { _tag: "Acquire", request, lock, session, owner: "", params, waitMs: 0, implicitSession })
    return [state.lastToken]
  }
  const holder = firstHolder(state, change.lock)!
  const { session } = holder
  if (change._tag === "Release") {
    free(state, holder)
    endSession(state, session, "closed")
    return []
  }
  if (change.ttlMs !== undefined) {
    session.ttlMs = ttlFor(session, change.ttlMs)
    session.deadline = state.time + session.ttlMs
  }
  if (change.value !== undefined) {
    holder.value = change.value
    consumeChangeRevision(state)
  }
  session.id = change.newSession ?? session.id
  state.sessions = new Map([...state.sessions.values()].map((one) => [one.id, one]))
  return []
}
