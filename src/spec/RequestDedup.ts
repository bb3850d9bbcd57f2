/**
 * Exactly-once execution: per-session request deduplication.
 *
 * A request with a repeated sequence number (`seq`) gets its original outcome. A request has no effect if its `seq` is
 * at or below the highest `seqDone`, or was used for a different request. A session stores at most 4,096 outcomes, and
 * recognizes its last 128 releases even without a `seq`.
 */
import type { Acquire, Release } from "./Commands.ts"
import type { Claim, Outcome, RequestRecord, Session } from "./State.ts"

const outcomesMax = 4_096
const releasesMax = 128

/**
 * Returns true if the client has already acknowledged this request's sequence number. Otherwise, discards the stored
 * outcomes up to the request's `seqDone` and returns false.
 */
export const isStale = (
  { dedup }: Session,
  { seq, seqDone = -1 }: Pick<Acquire, "seq" | "seqDone">
): boolean => {
  if (seq !== undefined && seq <= Math.max(dedup.seqDone, seqDone)) return true
  dedup.seqDone = Math.max(dedup.seqDone, seqDone)
  for (const known of dedup.requests.keys()) if (known <= dedup.seqDone) dedup.requests.delete(known)
  return false
}

/** Looks up a request by sequence number. Returns its stored record, a rejection reason, or undefined if it is new. */
export const lookUpRequest = (
  session: Session,
  command: Acquire | Release
): RequestRecord | "RequestStale" | "TooManyOutcomes" | undefined => {
  if (isStale(session, command)) return "RequestStale"
  const { dedup } = session
  const { seq } = command
  if (seq === undefined) return undefined
  const record = dedup.requests.get(seq)
  if (record !== undefined) return fingerprint(record.command) === fingerprint(command) ? record : "RequestStale"
  return dedup.requests.size < outcomesMax ? undefined : "TooManyOutcomes"
}

/** A request's fingerprint. Two requests are duplicates only if their sequence numbers and fingerprints match. */
const fingerprint = (command: Acquire | Release): string =>
  JSON.stringify([command._tag, command.lock, command._tag === "Acquire" ? command.owner : command.token])

export const recordRequest = ({ dedup }: Session, record: RequestRecord): void => {
  if (record.command.seq !== undefined) dedup.requests.set(record.command.seq, record)
}

/** Stores the outcome of an acquire for deduplication, under the original request and each of its retries. */
export const recordOutcome = (claim: Claim, outcome: Outcome): void => {
  for (const record of claim.session.dedup.requests.values()) {
    if (record.claim === claim) record.outcome = outcome
  }
}

/** Deletes the deduplication records of a withdrawn acquire, so that a retry is treated as a new request. */
export const forget = (claim: Claim): void => {
  const { requests } = claim.session.dedup
  for (const [seq, record] of requests) if (record.claim === claim) requests.delete(seq)
}

export const recordRelease = ({ dedup }: Session, { command: { owner }, lock: { name }, token }: Claim): void => {
  dedup.released.push({ lock: name, owner, token })
  if (dedup.released.length > releasesMax) dedup.released.shift()
}

export const hasReleased = ({ dedup }: Session, { lock, owner, token }: Release): boolean =>
  dedup.released.some((one) => one.lock === lock && one.token === token && (owner === undefined || one.owner === owner))
