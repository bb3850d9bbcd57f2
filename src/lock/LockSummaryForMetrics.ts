/**
 * Summarizes locks for the metrics. Each call reads one chunk of the lock table, and its cost does not depend on the
 * number of holders or waiters. The caller yields between chunks to avoid blocking the node.
 */
import type { Claim } from "./Claim.ts"
import type { LockName } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"

export interface LockSummary {
  readonly name: LockName
  /**
   * The account of the lock's oldest holder. If the lock has no holder, the account of its oldest lock-delay or waiter.
   * Undefined if that client is unauthenticated.
   */
  readonly account: string | undefined
  readonly holders: number
  readonly waiters: number
  /** How long the oldest holder has held the lock; 0 if there is none. */
  readonly holdMs: number
  /** How long the first waiter has waited; 0 if there is none. */
  readonly waitMs: number
}

const chunkLength = 2_000

/** The maximum number of lock-delays to skip when searching a lock's list for its oldest holder. */
const delaysMax = 100

/** The next locks in name order, starting after this name. Empty at the end of the table. */
export const summaries = (state: LockState, after: LockName | undefined, now: number): ReadonlyArray<LockSummary> => {
  const chunk: Array<LockSummary> = []
  for (const lock of state.lockOrder.from(after ?? "")) {
    if (lock.name !== after && chunk.push(summaryOf(lock, now)) === chunkLength) break
  }
  return chunk
}

/** The latest completion of a run key on one lock. */
export interface LastCompletion {
  readonly name: LockName
  readonly account: string | undefined
  readonly completedAtMs: number
}

/** The next locks with completed run keys, like `summaries`. */
export const lastCompletions = (state: LockState, after: LockName | undefined): ReadonlyArray<LastCompletion> => {
  const chunk: Array<LastCompletion> = []
  for (const { completions, name } of state.completions.from(after ?? "")) {
    const { account, run: { completedAtMs } } = completions.at(-1)!
    if (name !== after && chunk.push({ name, account, completedAtMs }) === chunkLength) break
  }
  return chunk
}

const summaryOf = (lock: Lock, now: number): LockSummary => {
  const holder = oldestHolder(lock)
  return {
    name: lock.name,
    account: (holder ?? lock.first)?.session.account,
    holders: lock.taken - lock.delayed,
    waiters: lock.waiting,
    holdMs: now - (holder?.since ?? now),
    waitMs: now - (lock.firstWaiting?.since ?? now)
  }
}

const oldestHolder = ({ first }: Lock): Claim | undefined => {
  let claim = first
  for (let skipped = 0; claim?.phase === "delayed" && skipped < delaysMax; skipped++) claim = claim.next
  return claim?.phase === "held" ? claim : undefined
}
