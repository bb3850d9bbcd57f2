/**
 * Finds a minimal part of a lock's history that is not linearizable regardless of the remaining operations.
 *
 * Operations are ignored one by one for as long as the rest still has no valid order. An ignored read, rejection or
 * renewal is treated as not recorded. An ignored grant, release or TTL change is treated as having an unknown outcome.
 */
import type { State } from "./Model.ts"
import type { Operation } from "./Operation.ts"
import { preparedHistory } from "./PreparedHistory.ts"
import { type Search, search } from "./Search.ts"

export interface Core {
  /** The conflicting operations, sorted by start time. */
  readonly operations: ReadonlyArray<Operation>
  /** For context, the acquires of the grants that these operations refer to, unless already included. */
  readonly about: ReadonlyArray<Operation>
  /** A longest valid prefix, and the state in which no other operation can follow. */
  readonly order: ReadonlyArray<Operation>
  readonly state: State
}

/** Limits on the running time. When a limit is reached, the smallest part found so far is reported. */
const searchesMax = 2_000
const statesMax = 200_000

/** Shrinks the non-linearizable history of one lock to a minimal set of conflicting operations. */
export const coreOf = (
  operations: ReadonlyArray<Operation>,
  leaseMsDefault: number,
  failed: Search & { readonly found: "no order" }
): Core => {
  const suspects = operations.filter(({ result, start }) =>
    start <= failed.until && result !== "unknown" && result !== "fail"
  )
  // Only operations that started before these ended can explain them.
  const horizon = suspects.reduce((latest, { end }) => Math.max(latest, end), 0)
  const relevant = operations.filter(({ start }) => start <= horizon)
  const searchWith = (included: ReadonlyArray<Operation>): Search => {
    const all = new Set(included)
    const part = relevant.flatMap((operation) => all.has(operation) ? operation : ignored(operation))
    return search(preparedHistory(part, leaseMsDefault), statesMax)
  }
  let core: ReadonlyArray<Operation> = suspects
  let last = failed
  let searches = 0
  for (let length = Math.ceil(core.length / 2); length >= 1; length = length === 1 ? 0 : Math.ceil(length / 2)) {
    for (let end = core.length; end > 0 && searches < searchesMax; end = Math.min(end - length, core.length)) {
      const smaller = core.toSpliced(Math.max(0, end - length), Math.min(end, length))
      const result = searchWith(smaller)
      searches += 1
      if (result.found !== "no order") continue
      core = smaller
      last = result
    }
  }
  return toCore(relevant, core, last)
}

/** Returns the form that an operation takes when it is ignored: unchanged, with an unknown outcome, or omitted. */
export const ignored = (operation: Operation): ReadonlyArray<Operation> => {
  const isChange = operation.op === "acquire" || operation.op === "release" || operation.ttlMs !== undefined
  if (operation.result === "unknown" || operation.result === "fail") return [operation]
  return isChange && operation.result === "ok" ? [{ ...operation, result: "unknown" }] : []
}

const toCore = (
  relevant: ReadonlyArray<Operation>,
  core: ReadonlyArray<Operation>,
  { order, state }: Search & { readonly found: "no order" }
): Core => {
  const tokens = new Set([...core.map(({ token }) => token), state.holder])
  return {
    operations: core.toSorted((a, b) => a.start - b.start),
    about: relevant.filter((one) =>
      one.op === "acquire" && one.token !== null && tokens.has(one.token) && !core.includes(one)
    ),
    // A timed-out wait has two events, and the order must include the second.
    order: order.filter(({ end, operation }) => end === operation.end && core.includes(operation))
      .map(({ operation }) => operation),
    state
  }
}
