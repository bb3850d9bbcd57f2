/**
 * Estimates the size of a query's result without building it, so that a node can limit large reads.
 */
import type { Lock } from "./Lock.ts"
import type { LockQuery } from "./LockQuery.ts"
import { pageOf } from "./LockReader.ts"
import type { LockState } from "./LockState.ts"
import { queueListedMax } from "./QueueAndHistoryViews.ts"

/** A value of this length costs about as much to encode and send as one more record. */
const valueLengthPerRecord = 256

/** Any search may match the locks with many holders, but few do, so those locks must not serialize all searches. */
const searchHoldersMax = 1_024

/** The number of locks, holders, waiters or sessions in the result. Queries with limits of their own count as 1. */
export const readSize = (state: LockState, query: LockQuery): number => {
  switch (query._tag) {
    case "Lock":
    case "Holders":
      return holdersSize(state.locks.get(query.lock))
    case "Explain": {
      const lock = state.locks.get(query.lock)
      return holdersSize(lock) + Math.min(lock?.waiting ?? 0, queueListedMax) + state.completions.of(query.lock).length
    }
    case "History":
      return 1 + state.completions.of(query.lock).length
    case "Locks": {
      const { locks } = pageOf(state, { ...query, cursor: query.cursor ?? undefined })
      return locks.reduce((sum, lock) => sum + Math.max(1, holdersSize(lock)), 0)
    }
    case "Search":
      return Math.min(query.limit, state.locks.size) +
        Math.min(Math.max(0, state.held - state.locks.size), searchHoldersMax)
    case "Sessions":
      return Math.min(query.limit, state.sessions.size)
    default:
      return 1
  }
}

/** The first holder's value serves as a sample. */
const holdersSize = (lock: Lock | undefined): number =>
  (lock?.taken ?? 0) * (1 + Math.floor((lock?.first?.params.value?.length ?? 0) / valueLengthPerRecord))
