/**
 * A linearizability checker for recorded histories. For each lock, some sequential order of the operations must explain
 * all responses, and tokens must increase across all locks.
 *
 * On failure, it reports the conflicting operations. A history with few grants proves nothing, so the verdict counts
 * them.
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
