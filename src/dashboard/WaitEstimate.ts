/**
 * Presents the node's wait estimates, and withholds those that the data does not support.
 */
import type { Explanation } from "../api/ExplainAndHistorySchemas.ts"
import { duration, shortDuration } from "./Format.ts"

export type Waiter = Explanation["queue"][number]

type Basis = Pick<Explanation, "estimate" | "circle" | "waitingOn">

/** The minimum number of past holds of a lock that is needed to show a wait estimate. */
const holdsSeenMin = 3

/** Longer remaining waits are shown as having no timeout: a client that waits indefinitely keeps extending its wait. */
const realTimeoutMsMax = 600_000

/** Whether past hold times predict the wait. They do not if the lock is deadlocked or its holder is itself waiting. */
const isPredictable = ({ circle, estimate, waitingOn }: Basis) =>
  estimate.holdsSeen >= holdsSeenMin && circle === undefined && waitingOn === undefined

const approximately = (millis: number) => millis < 1000 ? "under 1 s" : `about ${shortDuration(millis)}`

/** Describes how long a new exclusive request would wait. The upper bound `atMostMs` needs no past hold times. */
export const newcomerEstimate = (lock: Basis): string => {
  const { atMostMs, waitMs } = lock.estimate
  if (waitMs === 0 && atMostMs === 0) return "none"
  if (waitMs !== null && isPredictable(lock)) return approximately(waitMs)
  return atMostMs === null ? "unknown" : `at most ${duration(atMostMs)}`
}

export const hasTimeout = ({ waitEndsInMs }: Pick<Waiter, "waitEndsInMs">): boolean => waitEndsInMs <= realTimeoutMsMax

export const waiterEstimate = (lock: Basis, waiter: Pick<Waiter, "estimatedWaitMs" | "waitEndsInMs">): string => {
  const { estimatedWaitMs, waitEndsInMs } = waiter
  if (estimatedWaitMs === null || !isPredictable(lock)) return "–"
  return hasTimeout(waiter) && estimatedWaitMs > waitEndsInMs ? "likely to time out" : approximately(estimatedWaitMs)
}
