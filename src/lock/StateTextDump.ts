/**
 * Renders the whole lock state as text, one line per record, in an order determined only by the state.
 *
 * Tables with equal lines behave identically, which is how replicas are compared. Derived data (counts, indexes, the
 * heap) is omitted. The lines contain session hashes, so they must not be shown to users.
 *
 * The upgrade check compares these lines with those of earlier releases, so the keys keep their released names.
 */
import { Claim } from "./Claim.ts"
import type { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"
import type { Session } from "./Session.ts"

export function* lines(state: LockState): Generator<string> {
  const { recorder: { history, wallMillis }, created, grantsAfter, lastToken, time } = state
  const format = state.format === 2 ? undefined : state.format
  const clock = { time, lastToken, created, grantsAfter, wallMillis, historyMax: history.max, format }
  yield line("clock", { ...clock, hasRevisions: state.revisions.isOn || undefined })
  for (const session of state.sessionOrder.from(0)) yield line("session", sessionFields(session))
  for (const lock of state.lockOrder.from("")) {
    yield line("lock", lockFields(lock))
    for (let claim = lock.first; claim !== undefined; claim = claim.next) yield line("claim", claimFields(claim))
  }
  for (const { completions } of state.completions.from("")) {
    for (const { account, lock, order, run } of completions) yield line("completion", { order, lock, account, ...run })
  }
  for (const past of history.contents()) yield line("past", past)
}

const line = (kind: string, fields: object): string => `${kind} ${JSON.stringify(fields)}`

const sessionFields = (
  {
    account,
    boundTo,
    deadline,
    hash,
    hasClientLeft,
    label,
    lost,
    memory,
    openedBy,
    order,
    revocation,
    supportsNotices,
    ttlMs
  }: Session
) => ({
  order,
  hash,
  label,
  account,
  ttlMs,
  deadline,
  boundTo,
  mintedBy: openedBy,
  hears: supportsNotices || undefined,
  isLeft: hasClientLeft || undefined,
  takenBack: revocation && [revocation.until, revocation.by, revocation.reason],
  lost: lost.length === 0 ? undefined : lost.map(({ by, lock, reason, token }) => [lock, token, by, reason]),
  ...(memory === undefined ? undefined : memoryFields(memory.contents()))
})

const memoryFields = ({ outcomes, releases, seqDone }: ReturnType<NonNullable<Session["memory"]>["contents"]>) => ({
  seqDone,
  outcomes: outcomes.map(([seq, what]) => [seq, what instanceof Claim ? { claim: what.order } : what]),
  releases
})

const lockFields = ({ isResized, lastToken, name, order, permits }: Lock) => ({
  order,
  name,
  permits,
  lastToken,
  isResized: isResized || undefined
})

const claimFields = (claim: Claim) => {
  const { mode, order, phase, since, token } = claim
  const deadline = claim.deadline === Infinity ? undefined : claim.deadline
  const key = claim.key && [claim.key.name, claim.key.lease, claim.key.queuedAt, claim.key.changedAt, claim.key.changes]
  // For a lock-delay, only the position, mode and deadline matter.
  if (phase === "delayed") return { order, phase, mode, deadline, key }
  const { attempt, grantedWall, olderAttempts, olderSeqs, owner, params, seq, session } = claim
  // The permits are stored on the lock, and a grant's deadline already includes its `maxHold`.
  const kept = { ...params, permits: undefined, maxHoldMs: phase === "waiting" ? params.maxHoldMs : undefined }
  const request = { session: session.order, owner, attempt, olderTold: olderAttempts, seq, olderSeqs, wish: kept }
  const notice = claim.notice && [claim.notice.by, claim.notice.reason, claim.notice.repeatsNotice]
  return { order, phase, token, since, grantedWall, deadline, notice, key, ...request }
}
