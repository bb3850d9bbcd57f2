/**
 * Formats the result of a history check: what was checked, and the conflicting operations of each fault.
 */
import type { Fault, Verdict } from "./Check.ts"
import type { Core } from "./MinimalConflict.ts"
import { noHolder, type State } from "./Model.ts"
import type { Operation } from "./Operation.ts"

const faultsShownMax = 10

const count = (value: number, noun: string): string => `${value} ${noun}${value === 1 ? "" : "s"}`

export const formatVerdict = (verdict: Verdict): string => {
  const { faults, grants, locks, operations, undecided, unknown } = verdict
  return [
    `${count(operations, "operation")} on ${count(locks, "lock")}: ${count(grants, "grant")}, ` +
    `${unknown} of unknown outcome`,
    ...faults.slice(0, faultsShownMax).flatMap((fault) => ["", ...formatFault(fault)]),
    ...(faults.length > faultsShownMax ? ["", `and ${faults.length - faultsShownMax} more faults`] : []),
    ...undecided.map((lock) => `UNDECIDED lock ${JSON.stringify(lock)}: too many orderings to search`),
    faults.length > 0
      ? `NOT LINEARIZABLE: ${faults.length} faults`
      : undecided.length > 0
      ? "UNDECIDED"
      : "linearizable"
  ].join("\n")
}

const titles: Readonly<Record<Fault["rule"], string>> = {
  "no order": "these operations have no valid order, regardless of the rest of the history",
  "repeated token": "a token was granted more than once",
  "falling token": "a later grant has a smaller token than a grant that had already completed"
}

/** One fault, as lines of text. */
export const formatFault = ({ core, lock, operations, rule }: Fault): ReadonlyArray<string> => [
  `${lock === null ? "Two locks" : `Lock ${JSON.stringify(lock)}`}: ${titles[rule]}:`,
  ...operations.map((operation, at) => `${String(at + 1).padStart(4)}. ${formatOperation(operation)}`),
  ...(core === undefined ? [] : formatCore(core))
]

const formatOperation = (operation: Operation): string => {
  const { client, end, leaseMs, op, owner, result, start, token, ttlMs, waitMs } = operation
  const wait = waitMs === undefined || waitMs === 0 ? "" : `, waiting ${waitMs} ms`
  const ttl = ttlMs === undefined ? "" : ` with a TTL of ${ttlMs} ms`
  const lease = leaseMs === undefined || result !== "ok" ? "" : `, for ${leaseMs} ms`
  const about = op === "get" ? `shows ${token === null ? "a free lock" : `token ${token} of ${owner}`}` : `by ${owner}`
  const outcome = op === "get" ? "" : `: ${result}${token === null ? "" : ` with token ${token}`}`
  return `${time(start)} to ${time(end)}  ${client}  ${op} ${about}${wait}${ttl}${outcome}${lease}`
}

const formatCore = ({ about, operations, order, state }: Core): ReadonlyArray<string> => {
  const placed = order.map((operation) => operations.indexOf(operation) + 1).join(", ")
  const stuck = placed === "" ? "None of these operations can come first" : `No operation can follow ${placed}`
  return [
    ...about.map((operation) => `      context: ${formatOperation(operation)}`),
    `      ${stuck}: ${formatState(state)}.`
  ]
}

const formatState = ({ holder, lastToken, until }: State): string => {
  if (holder === noHolder) {
    return lastToken === 0
      ? "the lock has never been held"
      : `the lock is free, and the last token was ${lastToken}`
  }
  if (holder < 0) return "the lock is held by an acquire whose response was lost"
  return `token ${holder} holds the lock${until === Infinity ? "" : ` until at least ${time(until)}`}`
}

const time = (nanos: number): string => `${(nanos / 1e9).toFixed(6)} s`
