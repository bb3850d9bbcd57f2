/**
 * The effect of etcd's mutex and election transactions on locks. Each transaction compares the create revision of a
 * queue key, and then creates, updates or deletes that key.
 *
 * All other etcd behavior, including the results of reads, is checked by a differential test against etcd itself.
 */
import { checkClaimLimits } from "./Accounts.ts"
import type { Acquire, KeyPut, KeyTxn, Reply } from "./Commands.ts"
import { free, leave } from "./Expiry.ts"
import { enqueue, grant } from "./Grants.ts"
import { consumeChangeRevision } from "./Revisions.ts"
import { hasGraceElapsed } from "./Sessions.ts"
import { type Claim, settle, type State, takenOf } from "./State.ts"

export const keyTxn = (state: State, { request, txn }: KeyTxn): void => {
  if (!state.hasRevisions) state.lastToken++
  state.hasRevisions = true
  const succeeded = txn.compare.every(({ operand, range, result, target }) => {
    if (target !== "createRevision" || result !== "=") throw new Error(`the specification cannot compare ${target}`)
    return (claimAt(state, range.start)?.queuedAt ?? 0) === operand
  })
  const operations = succeeded ? txn.success : txn.failure
  if ([...txn.compare, ...operations].some((part) => "range" in part && namesLegacyClaim(state, part.range))) {
    return settle(state, request, rejected("legacy-claim"))
  }
  let rejection: Reply | undefined
  for (const operation of operations) {
    if (operation._tag === "Put") rejection = put(state, operation, request)
    if (operation._tag === "Delete") remove(state, claimAt(state, operation.range.start), operation.unlessGranted)
  }
  const outcome = { _tag: "Done", succeeded, revision: state.lastToken, results: [] } as const
  return settle(state, request, rejection ?? { _tag: "KeyTxnDone", outcome })
}

/** Removes the read results of etcd transactions from the product's replies, since the specification omits them. */
export const withoutReads = (
  settled: ReadonlyArray<{ readonly request: string; readonly reply: { readonly _tag: string } }>
): ReadonlyArray<unknown> =>
  settled.map(({ reply, request }) => {
    if (reply._tag !== "KeyTxnDone") return { request, reply }
    const { outcome } = reply as Extract<Reply, { readonly _tag: "KeyTxnDone" }>
    const bare = outcome._tag === "Done" ? { ...outcome, results: [] } : { ...outcome, detail: "" }
    return { request, reply: { ...reply, outcome: bare } }
  })

const claimAt = (state: State, key: string): Claim | undefined =>
  [...state.locks.values()].flatMap(({ claims }) => claims).find((claim) => claim.key === key)

/** While a member is too old for transactions, the etcd port queues a lease as an ordinary claim, without a key. */
const namesLegacyClaim = (state: State, { session, start }: KeyPut["range"]): boolean =>
  state.locks.get(start.slice(0, start.lastIndexOf("/")))?.claims.some((claim) =>
    claim.session.id === session && claim.key === undefined && claim.phase !== "delayed" &&
    claim.command.owner.startsWith("lease ")
  ) === true

const rejected = (reason: string): Reply => ({ _tag: "KeyTxnDone", outcome: { _tag: "Rejected", reason, detail: "" } })

const waitMs = 3_650 * 86_400_000

const put = (state: State, { lease, range, updateOnly, value }: KeyPut, request: string): Reply | undefined => {
  const { lock: name, owner, session: id } = lease!
  const [existing, session, lock] = [claimAt(state, range.start), state.sessions.get(id), state.locks.get(name)]
  if (existing === undefined && updateOnly) return rejected("may-not-acquire")
  if (session === undefined || session.hasClientLeft || hasGraceElapsed(state, session)) {
    return rejected("lease-not-found")
  }
  if (existing !== undefined) {
    existing.value = value
    consumeChangeRevision(state)
    return undefined
  }
  if (state.time < state.grantsAfter || (lock && takenOf(lock).length === 0)) return rejected("held-back")
  if (lock !== undefined && lock.permits !== 1) return rejected("semaphore")
  const params = { mode: "exclusive", permits: 1, lockDelayMs: 0, ...(value ? { value } : {}) } as const
  const command: Acquire = {
    _tag: "Acquire",
    request: `${request}/key`,
    lock: name,
    session: id,
    owner,
    params,
    waitMs
  }
  const limit = checkClaimLimits(state, session, command)
  if (limit !== undefined) return limit
  const claim = enqueue(state, session, command)
  claim.key = range.start
  claim.deadline = state.time + waitMs
  grant(state, claim.lock)
  // Every waiter up to this one gets a create revision, in the order of the queue.
  for (const one of claim.lock.claims) one.queuedAt ??= one.phase === "waiting" ? ++state.lastToken : one.token
  return undefined
}

const remove = (state: State, claim: Claim | undefined, unlessGranted = false): void => {
  if (claim?.phase === "waiting") leave(state, claim, "LockHeld")
  else if (claim !== undefined && !unlessGranted) free(state, claim)
}
