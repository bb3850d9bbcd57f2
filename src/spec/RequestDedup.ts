/**
 * Exactly-once execution: per-session request deduplication.
 *
 * A request with a repeated sequence number (`seq`) gets its original outcome. A request has no effect if its `seq` is
 * at or below the highest `seqDone`, or was used for a different request. A session stores at most 4,096 outcomes, and
 * recognizes its last 128 releases even without a `seq`.
 */
import type { Acquire, Release } from "./Commands.ts"
import type { Claim, Outcome, Remembered, Session } from "./State.ts"

const outcomesMax = 4_096
const releasesMax = 128

/** Whether the client has already marked this request as done. If not, discards the outcomes up to `seqDone`. */
export const isStale = (
  { memory }: Session,
  { seq, seqDone = -1 }: Pick<Acquire, "seq" | "seqDone">
): boolean => {
  if (seq !== undefined && seq <= Math.max(memory.seqDone, seqDone)) return true
  memory.seqDone = Math.max(memory.seqDone, seqDone)
  for (const known of memory.requests.keys()) if (known <= memory.seqDone) memory.requests.delete(known)
  return false
}

/** Looks up a request by sequence number. Returns its stored record, a rejection reason, or undefined if it is new. */
export const recall = (
  session: Session,
  asked: Acquire | Release
): Remembered | "RequestStale" | "TooManyOutcomes" | undefined => {
  if (isStale(session, asked)) return "RequestStale"
  const { memory } = session
  const { seq } = asked
  if (seq === undefined) return undefined
  const remembered = memory.requests.get(seq)
  if (remembered !== undefined) return meaning(remembered.asked) === meaning(asked) ? remembered : "RequestStale"
  return memory.requests.size < outcomesMax ? undefined : "TooManyOutcomes"
}

/** Identifies what a request does. Requests with the same sequence number are duplicates only if this matches too. */
const meaning = (asked: Acquire | Release): string =>
  JSON.stringify([asked._tag, asked.lock, asked._tag === "Acquire" ? asked.owner : asked.token])

export const remember = ({ memory }: Session, what: Remembered): void => {
  if (what.asked.seq !== undefined) memory.requests.set(what.asked.seq, what)
}

/** Stores this outcome for every request that created or joined the claim. */
export const tellOutcome = (claim: Claim, outcome: Outcome): void => {
  for (const remembered of claim.session.memory.requests.values()) {
    if (remembered.claim === claim) remembered.outcome = outcome
  }
}

/** Deletes the deduplication records of a withdrawn acquire, so that a retry is treated as a new request. */
export const forget = (claim: Claim): void => {
  const { requests } = claim.session.memory
  for (const [seq, remembered] of requests) if (remembered.claim === claim) requests.delete(seq)
}

export const rememberRelease = ({ memory }: Session, { asked: { owner }, lock: { name }, token }: Claim): void => {
  memory.released.push({ lock: name, owner, token })
  if (memory.released.length > releasesMax) memory.released.shift()
}

export const hasReleased = ({ memory }: Session, { lock, owner, token }: Release): boolean =>
  memory.released.some((one) =>
    one.lock === lock && one.token === token && (owner === undefined || one.owner === owner)
  )
