/**
 * A linearizability checker for recorded histories. For each lock, some sequential order of the operations must explain
 * all responses, and tokens must increase across all locks.
 *
 * On failure, it reports the conflicting operations. A history with few grants proves nothing, so the verdict counts
 * them.
 *
 * `Operation.ts` defines the format of a history. The checker assumes:
 *
 * - Locks are exclusive, with no lock-delay or `maxHoldMs`.
 * - A lease never ends early. A lock that is granted or renewed at time t does not expire before t + `leaseMs`, but may
 *   expire later. Before that time, only a release can end the grant, and only a renewal with `ttlMs` can shorten the
 *   lease.
 * - An acquire with an unknown outcome may be granted once, at any later time. Such a grant may also end at any time,
 *   because a node cancels the acquire of a disconnected client. A release or a TTL change with an unknown outcome may
 *   take effect at any later time. All other requests with an unknown outcome are ignored.
 * - If a wait ended without a grant, the lock was held at both the start and the end of the wait.
 * - Tokens increase with each grant of a lock, and are unique across locks. If acquire A completed before acquire B was
 *   sent, B has the higher token.
 *
 * A history cannot show whether the queue was FIFO, or that a lease lasted too long.
 */
import { type Core, coreOf } from "./MinimalConflict.ts"
import type { Operation } from "./Operation.ts"
import { preparedHistory } from "./PreparedHistory.ts"
import { search } from "./Search.ts"
import { tokenFaults } from "./TokenOrder.ts"

export interface Fault {
  /** The lock that the fault concerns, or null if it involves several locks. */
  readonly lock: string | null
  readonly rule: "no order" | "repeated token" | "falling token"
  /** The conflicting operations, sorted by start time. */
  readonly operations: ReadonlyArray<Operation>
  /** The minimal non-linearizable part of the history. Present only for the rule "no order". */
  readonly core?: Core
}

export interface Verdict {
  readonly operations: number
  readonly locks: number
  readonly grants: number
  readonly unknown: number
  readonly faults: ReadonlyArray<Fault>
  /** Locks for which the search gave up. */
  readonly undecided: ReadonlyArray<string>
}

export interface Options {
  /** The lease of a grant or renewal without `leaseMs`. The default is unlimited. */
  readonly leaseMs?: number | undefined
}

export const check = (operations: ReadonlyArray<Operation>, { leaseMs = Infinity }: Options = {}): Verdict => {
  const byLock = Map.groupBy(operations, ({ name }) => name)
  const faults: Array<Fault> = [...tokenFaults(operations)]
  const undecided: Array<string> = []
  for (const [lock, ofLock] of byLock) {
    const result = search(preparedHistory(ofLock, leaseMs))
    if (result.found === "too many states") undecided.push(lock)
    if (result.found !== "no order") continue
    const core = coreOf(ofLock, leaseMs, result)
    faults.push({ lock, rule: "no order", operations: core.operations, core })
  }
  return {
    operations: operations.length,
    locks: byLock.size,
    grants: operations.filter(({ op, result }) => op === "acquire" && result === "ok").length,
    unknown: operations.filter(({ result }) => result === "unknown").length,
    faults,
    undecided
  }
}
