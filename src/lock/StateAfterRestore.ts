/**
 * Builds the lock state of a new cluster that is restored from a backup.
 *
 * The old cluster kept running after the backup, and may still be running. The new cluster therefore:
 *
 * - Ends all sessions and frees all locks, except for the grants described in `RestoredGrants.ts`.
 * - Issues only fencing tokens above the backup's, and above the value that the caller chooses.
 * - Delays all grants until the lease of every holder in the backup has expired.
 *
 * Other deadlines add one millisecond for rounding. This delay does not, because the new cluster's clock starts at a
 * whole millisecond.
 */
import type { Lock } from "./Lock.ts"
import { LockState } from "./LockState.ts"
import { copySurvivingGrants, survivesRestore } from "./RestoredGrants.ts"

export interface RestoreOptions {
  /** The start time of the new cluster's clock. If the time in the backup is later, that time is used instead. */
  readonly time: number
  /** The initial value of the token counter. If the counter in the backup is higher, that value is used instead. */
  readonly tokensAbove: number
  /**
   * Whether to grant locks immediately. Safe only if the old cluster stopped so long ago that no holder still relies on
   * a lock.
   */
  readonly grantNow: boolean
}

/** Summary of a restore. */
export interface AfterRestore {
  readonly sessionsEnded: number
  readonly locksFreed: number
  /** The number of locks that survive the restore: those held without expiry, and those in their minimum hold. */
  readonly locksKept: number
  /** The number of completed run keys in the backup, all of which survive. Later completions are forgotten. */
  readonly completionsKept: number
  readonly tokensBefore: number
  /** The token counter of the new cluster. The first grant gets the next higher token. */
  readonly tokensFrom: number
  /** How long grants are withheld, measured on the replicated clock from the start of the new cluster. */
  readonly grantsAfterMillis: number
}

export const afterRestore = (backup: LockState, options: RestoreOptions): readonly [LockState, AfterRestore] => {
  const state = new LockState()
  state.time = Math.max(backup.time, options.time)
  state.created = backup.created
  // The history may contain values that an older release cannot read.
  state.format = backup.format
  state.recorder.wallMillis = backup.recorder.wallMillis
  state.recorder.history = backup.recorder.history
  state.lastToken = Math.max(backup.lastToken, options.tokensAbove)
  const grantsAfterMillis = options.grantNow ? 0 : longestTtl(backup)
  state.grantsAfter = state.time + grantsAfterMillis
  copySurvivingGrants(backup, state)
  return [state, {
    sessionsEnded: backup.sessions.size - state.sessions.size,
    locksFreed: backup.locks.size - state.locks.size,
    locksKept: state.locks.size,
    completionsKept: state.completions.count,
    tokensBefore: backup.lastToken,
    tokensFrom: state.lastToken,
    grantsAfterMillis
  }]
}

/** How long a restore of this state must delay its grants. */
export const longestTtl = (backup: LockState): number => {
  let longest = Math.max(0, backup.grantsAfter - backup.time)
  for (const session of backup.sessionOrder.from(0)) {
    if (!survivesRestore(session)) longest = Math.max(longest, session.ttlMs)
  }
  return longest
}

/**
 * Rebuilds the set of locks that could be granted if the delay after a restore (`grantsAfter`) had ended. Called after
 * a snapshot is loaded. `locks` lists all locks in creation order.
 */
export const collectDelayedLocks = (state: LockState, locks: ReadonlyArray<Lock>): void => {
  if (state.grantsAfter === 0) return
  for (const lock of locks) if (lock.admitsNext) state.heldBack.add(lock)
}

/**
 * Grants locks to the waiters that were blocked by the delay after a restore, once that delay has ended. Locks are
 * granted in the order in which they were first requested. There may be many, so each log entry grants only one batch.
 */
export const grantAfterRestoreDelay = (state: LockState): void => {
  if (state.time < state.grantsAfter) return
  for (let left = grantsPerEntryMax; left > 0 && state.heldBack.first !== undefined; left--) {
    state.grantWaiters(state.heldBack.first)
  }
}

/** The number of delayed locks that one log entry grants after a restore. A full batch takes a few milliseconds. */
const grantsPerEntryMax = 1_000
