/**
 * The lock state of a new cluster restored from a backup.
 *
 * The old cluster kept running after the backup, and may still be running. In the new cluster, all sessions have
 * therefore ended and all locks are free, except for grants that outlast the old cluster. Tokens start above any that
 * the old cluster can have issued since. No lock is granted until every holder in the backup must have noticed that its
 * lease expired. That delay has fully elapsed at its last millisecond, because the new cluster's clock starts at a
 * whole millisecond.
 */
import type { Lock } from "./Lock.ts"
import { LockState } from "./LockState.ts"
import { keepOutlasting, outlasts } from "./RestoredGrants.ts"

export interface RestoreOptions {
  /** The start time of the new cluster's clock, unless the backup's clock is later. */
  readonly time: number
  /** A token that the old cluster is known to have reached; 0 if none is known. */
  readonly tokensAbove: number
  /** Whether the old cluster is known to have stopped long ago, so that no holder can still rely on a lock. */
  readonly grantNow: boolean
}

/** Summary of a restore. */
export interface AfterRestore {
  readonly sessionsEnded: number
  readonly locksFreed: number
  /** Locks that are held without expiry, or kept for their minimum hold. */
  readonly locksKept: number
  readonly tokensBefore: number
  /** The first grant gets the token after this one. */
  readonly tokensFrom: number
  /** How long grants are withheld, measured on the replicated clock from the start of the new cluster. */
  readonly grantsAfterMillis: number
}

export const afterRestore = (backup: LockState, options: RestoreOptions): readonly [LockState, AfterRestore] => {
  const state = new LockState()
  state.time = Math.max(backup.time, options.time)
  state.created = backup.created
  // Its history may contain what an older release does not know.
  state.format = backup.format
  state.chronicle.wallMillis = backup.chronicle.wallMillis
  state.chronicle.history = backup.chronicle.history
  state.lastToken = nextRange(Math.max(backup.lastToken, options.tokensAbove))
  const grantsAfterMillis = options.grantNow ? 0 : longestTtl(backup)
  state.grantsAfter = state.time + grantsAfterMillis
  keepOutlasting(backup, state)
  return [state, {
    sessionsEnded: backup.sessions.size - state.sessions.size,
    locksFreed: backup.locks.size - state.locks.size,
    locksKept: state.locks.size,
    tokensBefore: backup.lastToken,
    tokensFrom: state.lastToken,
    grantsAfterMillis
  }]
}

// The old cluster cannot exhaust a whole range of tokens in any realistic time.
const nextRange = (token: number): number => {
  const next = (Math.floor(token / tokensPerRange) + 1) * tokensPerRange
  if (Number.isSafeInteger(token) && token >= 0 && next < tokensEnd) return next
  throw new RangeError(`there are no tokens left above ${token}: tokens must be below 2^53, and a restore skips 2^40`)
}

const tokensPerRange = 2 ** 40
const tokensEnd = 2 ** 53

const longestTtl = (backup: LockState): number => {
  let longest = Math.max(0, backup.grantsAfter - backup.time)
  for (const session of backup.sessionOrder.from(0)) if (!outlasts(session)) longest = Math.max(longest, session.ttlMs)
  return longest
}

/**
 * Collects the locks that are waiting for `grantsAfter` after a snapshot is loaded. `locks` lists all locks in creation
 * order.
 */
export const holdBack = (state: LockState, locks: ReadonlyArray<Lock>): void => {
  if (state.grantsAfter === 0) return
  for (const lock of locks) if (lock.admitsNext) state.heldBack.add(lock)
}

/**
 * Grants the locks that were blocked only by `grantsAfter`, in the order they were first requested. There may be very
 * many, so each entry grants one batch.
 */
export const serveHeldBack = (state: LockState): void => {
  if (state.time < state.grantsAfter) return
  for (let left = servedMax; left > 0 && state.heldBack.first !== undefined; left--) {
    state.grantWaiters(state.heldBack.first)
  }
}

/** The batch size per entry. A full batch takes a few milliseconds. */
const servedMax = 1_000
