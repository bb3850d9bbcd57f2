/**
 * The list of all sessions, locks, claims (holders and waiters) and completions in creation order, with an estimate of
 * their memory use. `Completions` estimates the memory of the completions.
 *
 * The estimate is a running sum, so it never requires a scan. Most locks have one claim, so the cost of a lock is
 * counted in each claim. This overestimates locks with long queues. Only the leader uses the estimate, before logging a
 * command; no locking rule depends on it. `test/lock/RecordList.test.ts` compares the estimate with V8's heap.
 */
import { IntrusiveList } from "../data/IntrusiveList.ts"
import { bytesOf } from "../data/StringMemorySize.ts"
import { type AcquireParams, plain } from "./AcquireParams.ts"
import { Claim } from "./Claim.ts"
import type { Completion } from "./Completions.ts"
import type { ClaimKey } from "./keys/LocksAsEtcdKeys.ts"
import type { Lock } from "./Lock.ts"
import { Session } from "./Session.ts"

export type TableRecord = Session | Lock | Claim | Completion

export class RecordList extends IntrusiveList<TableRecord> {
  bytes = 0

  override add(record: TableRecord): void {
    super.add(record)
    if (record instanceof Claim) this.growClaim(record, bytesOfClaim(record.lock.name, record) + bytesOfKey(record.key))
    else if (record instanceof Session) this.growSession(record, bytesOfSession(record.label))
  }

  override remove(record: TableRecord): void {
    super.remove(record)
    if (record instanceof Claim) this.growClaim(record, -record.bytes)
    else if (record instanceof Session) this.growSession(record, -record.bytes)
  }

  growSession(session: Session, by: number): void {
    this.bytes += by
    session.bytes += by
    if (session.use !== undefined) session.use.sessionBytes += by
  }

  growClaim(claim: Claim, by: number): void {
    this.bytes += by
    claim.bytes += by
    const { session } = claim
    session.claimBytes += by
    if (session.use !== undefined) session.use.claimBytes += by
  }
}

export const bytesOfSession = (label: string): number => sessionBytes + bytesOf(label)

export const bytesOfClaim = (
  lock: string,
  { owner, params }: { readonly owner: string; readonly params: AcquireParams }
): number => claimBytes + bytesOf(lock) + bytesOf(owner) + bytesOfParams(params)

export const bytesOfParams = (params: AcquireParams): number => {
  if (params === plain) return 0
  const { holding = nothing, runKey = "", value = "" } = params
  const ownBytes = paramsBytes + bytesOf(value) + bytesOf(runKey)
  return holding.reduce((bytes, { name }) => bytes + keptBytes + bytesOf(name), ownBytes)
}

export const bytesOfKey = (key: ClaimKey | undefined): number =>
  key === undefined ? 0 : keyBytes + bytesOf(key.name ?? "")

const nothing: NonNullable<AcquireParams["holding"]> = []

// These sizes include table entries and string headers.
const sessionBytes = 400
const claimBytes = 520
const paramsBytes = 120
const keyBytes = 200
const keptBytes = 230
