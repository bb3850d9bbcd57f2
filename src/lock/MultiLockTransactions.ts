/**
 * Rules for changing several locks atomically, as Redis transactions and scripts do. Also contains the read from which
 * the server prepares such a transaction. All conditions are checked before the first change, so a transaction takes
 * effect completely or not at all.
 */
import { acquireParamsOf } from "./AcquireParams.ts"
import { acquire } from "./AcquireRules.ts"
import type { Claim } from "./Claim.ts"
import type { LockName, RequestId } from "./Identifiers.ts"
import type { Expectation, LockChange, Transact, TransactBatch, TransactStep } from "./LockCommand.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import type { LockKeys } from "./LockView.ts"
import { mustExpireToNotify } from "./LossNotifications.ts"
import { holdersOf, lockDelayLeft } from "./ReplyBuilders.ts"
import { ttlFor } from "./SessionRules.ts"

export const lockKeys = (state: LockState, names: ReadonlyArray<LockName>, now: number): LockKeys => ({
  heldBackMs: Math.max(0, state.grantsAfter - now),
  keys: names.map((name) => {
    const claim = firstHolder(state, name)
    const { deadline = Infinity, hash } = claim?.session ?? {}
    const lock = state.locks.get(name)
    const lockDelayLeftMs = lockDelayLeft(state, lock, now)
    return {
      holder: claim === undefined
        ? null
        : { ...holdersOf(claim.lock, now, 1)[0]!, session: hash!, ...(deadline !== Infinity && { deadline }) },
      busy: lock !== undefined,
      ...(lockDelayLeftMs > 0 && { lockDelayLeftMs }),
      lastToken: state.recorder.history.of(name).at(-1)?.token ?? 0
    }
  })
})

export const transact = (state: LockState, command: Transact): void => {
  const { changes, request } = command
  state.reply(request, validate(state, command) ?? { _tag: "Transacted", tokens: applyAll(state, changes, request) })
}

/** Each step has the same effect as a separate `Transact` command in the same log entry. */
export const transactBatch = (state: LockState, { request, steps }: TransactBatch): void => {
  const results: Array<ReadonlyArray<number> | null> = []
  for (const step of steps) {
    if (isSkipped(state, step)) {
      results.push(null)
      continue
    }
    if (validate(state, step) !== undefined) break
    state.revisions.beginStep()
    results.push(applyAll(state, step.changes, `${request}/step ${results.length}`))
    state.wake()
  }
  state.reply(request, { _tag: "BatchTransacted", steps: results })
}

const isSkipped = ({ grantsAfter, locks, time }: LockState, { changes, ifFree }: TransactStep): boolean =>
  ifFree === true && time >= grantsAfter &&
  changes.some(({ _tag, lock }) => _tag === "Take" && locks.get(lock) !== undefined)

/** Returns the reply that rejects a transaction, or undefined if the transaction can be applied. */
const validate = (state: LockState, { changes, expect }: TransactStep): LockReply | undefined => {
  const isValid = expect.every((one) => isMet(state, one)) && areDistinct(changes) &&
    changes.every((change) => isPossible(state, change))
  return isValid ? limitReached(state, changes) ?? checkRevocation(state, changes) : { _tag: "Conflict" }
}

const applyAll = (state: LockState, changes: ReadonlyArray<LockChange>, request: string): ReadonlyArray<number> =>
  changes.flatMap((change, at) => apply(state, change, `${request}/take ${at}` as RequestId))

const firstHolder = (state: LockState, name: LockName): Claim | undefined => {
  let claim = state.locks.get(name)?.first
  while (claim?.phase === "delayed") claim = claim.next
  return claim?.phase === "held" ? claim : undefined
}

const isMet = (state: LockState, { busy, deadline, lock, session, token }: Expectation): boolean => {
  const holder = firstHolder(state, lock)
  return holder?.session.hash === session && (token === undefined || holder?.token === token) &&
    (deadline === undefined || holder?.session.deadline === deadline) &&
    (busy === undefined || busy === (state.locks.get(lock) !== undefined))
}

/**
 * Whether all changes affect different locks and sessions, so that no change depends on an earlier change in the same
 * transaction.
 */
const areDistinct = (changes: ReadonlyArray<LockChange>): boolean => {
  const sessions = changes.flatMap((one) =>
    one._tag === "Update" && one.newSession !== undefined ? [one.session, one.newSession] : [one.session]
  )
  return new Set(sessions).size === sessions.length && new Set(changes.map(({ lock }) => lock)).size === changes.length
}

const isPossible = (state: LockState, change: LockChange): boolean => {
  const { grantsAfter, locks, sessions, time } = state
  if (change._tag === "Take") {
    return time >= grantsAfter && locks.get(change.lock) === undefined && sessions.get(change.session) === undefined
  }
  const newSession = change._tag === "Update" ? change.newSession : undefined
  return firstHolder(state, change.lock)?.session.hash === change.session &&
    (newSession === undefined || sessions.get(newSession) === undefined)
}

/**
 * Returns `LimitReached` if the transaction would exceed an account's limits. Each `Take` adds one session and one
 * lock.
 */
const limitReached = ({ accounts }: LockState, changes: ReadonlyArray<LockChange>): LockReply | undefined => {
  const taken = new Map<string, number>()
  for (const change of changes) {
    if (change._tag !== "Take" || change.account === undefined) continue
    const { account } = change
    const earlier = taken.get(account) ?? 0
    const { holds = 0, sessions = 0, waits = 0 } = accounts.of(account) ?? {}
    for (const [limit, count] of [["sessions", sessions], ["locks", holds + waits]] as const) {
      const max = accounts.limitsOf(account)?.[limit] ?? Infinity
      if (count + earlier >= max) return { _tag: "LimitReached", account, limit, max }
    }
    taken.set(account, earlier + 1)
  }
  return undefined
}

/**
 * Returns `SessionExpired` if the transaction renews a session that is being revoked, and the revocation does not allow
 * the requested TTL.
 */
const checkRevocation = (state: LockState, changes: ReadonlyArray<LockChange>): LockReply | undefined => {
  const isRevoked = changes.some((change) => {
    if (change._tag !== "Update" || change.ttlMs === undefined) return false
    const session = state.sessions.get(change.session)!
    return session.hasClientLeft || session.isOver(state.time) || mustExpireToNotify(session) ||
      ttlFor(session, change.ttlMs) < change.ttlMs
  })
  return isRevoked ? { _tag: "SessionExpired", lives: "taken-back" } : undefined
}

/** Applies one change of a transaction. Returns the new fencing token for a `Take`, and otherwise an empty list. */
const apply = (state: LockState, change: LockChange, request: RequestId): ReadonlyArray<number> => {
  if (change._tag === "Take") {
    const { _tag, lock, session, value, ...implicitSession } = change
    acquire(state, {
      _tag: "Acquire",
      request,
      lock,
      session,
      owner: "",
      params: acquireParamsOf({ value }),
      waitMs: 0,
      implicitSession
    })
    return [state.lastToken]
  }
  const holder = firstHolder(state, change.lock)!
  const { session } = holder
  if (change._tag === "Release") {
    state.end(holder, "released")
    state.endSession(session, "closed")
    return []
  }
  if (change.ttlMs !== undefined) {
    state.changing(session).ttlMs = ttlFor(session, change.ttlMs)
    state.restartTtl(session)
  }
  if (change.value !== undefined) state.setValue(holder, change.value)
  if (change.newSession !== undefined) state.renameSession(session, change.newSession)
  return []
}
