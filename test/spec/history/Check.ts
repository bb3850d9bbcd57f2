/**
 * Checks a recorded history. For each lock there must be an order, one operation after another, that explains all
 * answers; and the tokens of all locks must rise together.
 *
 * If the answer is no, it names the operations that cannot all be true. A history with hardly any grants proves
 * nothing, so count them.
 */
import { type Core, coreOf } from "./Core.ts"
import type { Operation } from "./Operation.ts"
import { preparedHistory } from "./PreparedHistory.ts"
import { search } from "./Search.ts"
import { tokenFaults } from "./TokenOrder.ts"

export interface Fault {
  /** Null if the fault is about several locks. */
  readonly lock: string | null
  readonly rule: "no order" | "repeated token" | "falling token"
  /** In the order of their starts. */
  readonly operations: ReadonlyArray<Operation>
  /** Only for "no order". */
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
  /** How long a grant or a renewal without `leaseMs` lasts. Default: for ever. */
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
