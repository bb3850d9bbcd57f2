/**
 * The smallest part of a lock's history that has no possible order, whatever happened in the rest.
 *
 * To find it, operations are ignored one after another, as long as still no order is possible. An ignored read,
 * refusal or renewal counts as not recorded; an ignored grant, release or renewal with another TTL counts as having an
 * unknown outcome.
 */
import type { State } from "./Model.ts"
import type { Operation } from "./Operation.ts"
import { preparedHistory } from "./PreparedHistory.ts"
import { type Search, search } from "./Search.ts"

export interface Core {
  /** In the order of their starts. */
  readonly operations: ReadonlyArray<Operation>
  /** The acquires of the grants that these operations are about, if they are not among them, to help the reader. */
  readonly about: ReadonlyArray<Operation>
  /** The operations that can come first, in this order, and the state after which no other one can come next. */
  readonly order: ReadonlyArray<Operation>
  readonly state: State
}

/** More searches would take too long. Then the part that was found so far is shown. */
const searchesMax = 2_000
const statesMax = 200_000

/** `operations` is the history of a lock without a possible order. */
export const coreOf = (
  operations: ReadonlyArray<Operation>,
  leaseMsDefault: number,
  failed: Search & { readonly found: "no order" }
): Core => {
  const suspects = operations.filter(({ result, start }) =>
    start <= failed.until && result !== "unknown" && result !== "fail"
  )
  // Later operations explain none of them. But anything before their ends may.
  const horizon = suspects.reduce((latest, { end }) => Math.max(latest, end), 0)
  const relevant = operations.filter(({ start }) => start <= horizon)
  const searchBelieving = (believed: ReadonlyArray<Operation>): Search => {
    const all = new Set(believed)
    const part = relevant.flatMap((operation) => all.has(operation) ? operation : disbelieved(operation))
    return search(preparedHistory(part, leaseMsDefault), statesMax)
  }
  let core: ReadonlyArray<Operation> = suspects
  let last = failed
  let searches = 0
  for (let length = Math.ceil(core.length / 2); length >= 1; length = length === 1 ? 0 : Math.ceil(length / 2)) {
    for (let end = core.length; end > 0 && searches < searchesMax; end = Math.min(end - length, core.length)) {
      const smaller = core.toSpliced(Math.max(0, end - length), Math.min(end, length))
      const result = searchBelieving(smaller)
      searches += 1
      if (result.found !== "no order") continue
      core = smaller
      last = result
    }
  }
  return told(relevant, core, last)
}

/** What remains of an ignored operation. */
export const disbelieved = (operation: Operation): ReadonlyArray<Operation> => {
  const isChange = operation.op === "acquire" || operation.op === "release" || operation.ttlMs !== undefined
  if (operation.result === "unknown" || operation.result === "fail") return [operation]
  return isChange && operation.result === "ok" ? [{ ...operation, result: "unknown" }] : []
}

const told = (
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
    // A wait in vain has two events, and the order must include its end.
    order: order.filter(({ end, operation }) => end === operation.end && core.includes(operation))
      .map(({ operation }) => operation),
    state
  }
}
