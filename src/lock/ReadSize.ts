/**
 * Estimates the size of a query's result in constant time, so that a node can limit large reads before it runs them.
 */
import type { Lock } from "./Lock.ts"
import type { LockQuery } from "./LockQuery.ts"
import type { LockState } from "./LockState.ts"
import { queueListedMax } from "./QueueAndHistoryViews.ts"

/** A value of this length costs about as much to encode and send as one more record. */
const valueLengthPerRecord = 256

/** The number of locks, holders, waiters or sessions in the result. Queries with limits of their own count as 1. */
export const readSize = (state: LockState, query: LockQuery): number => {
  switch (query._tag) {
    case "Lock":
    case "Holders":
      return holdersSize(state.locks.get(query.lock))
    case "Explain": {
      const lock = state.locks.get(query.lock)
      return holdersSize(lock) + Math.min(lock?.waiting ?? 0, queueListedMax)
    }
    case "Locks":
    case "Search":
      // Any page may include the locks that have more than one holder.
      return Math.min(query.limit, state.locks.size) + Math.max(0, state.held - state.locks.size)
    case "Sessions":
      return Math.min(query.limit, state.sessions.size)
    default:
      return 1
  }
}

/** The first holder's value serves as a sample. */
const holdersSize = (lock: Lock | undefined): number =>
  (lock?.taken ?? 0) * (1 + Math.floor((lock?.first?.params.value?.length ?? 0) / valueLengthPerRecord))
