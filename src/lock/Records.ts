/**
 * All records of the state in the order of their creation, and an estimate of the memory that they take.
 *
 * The estimate is a sum that changes with each record, so nobody ever counts the records. A claim counts with its
 * lock, because most locks have one claim; a long queue is estimated too high. No rule depends on it: the leader
 * looks at it before it writes a command into the log. `test/lock/Records.test.ts` compares it with V8's heap.
 */
import { Claim } from "./Claim.ts"
import { CreationList } from "./CreationList.ts"
import type { ClaimKey } from "./keys/KeyView.ts"
import type { Lock } from "./Lock.ts"
import { Session } from "./Session.ts"
import { bytesOf } from "./TextBytes.ts"
import { plain, type Wish } from "./Wish.ts"

export class Records extends CreationList<Session | Lock | Claim> {
  bytes = 0

  override add(record: Session | Lock | Claim): void {
    super.add(record)
    if (record instanceof Claim) this.growClaim(record, bytesOfClaim(record.lock.name, record) + bytesOfKey(record.key))
    else if (record instanceof Session) this.growSession(record, bytesOfSession(record.label))
  }

  override remove(record: Session | Lock | Claim): void {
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

export const bytesOfClaim = (lock: string, { owner, wish }: { readonly owner: string; readonly wish: Wish }): number =>
  claimBytes + bytesOf(lock) + bytesOf(owner) + bytesOfWish(wish)

export const bytesOfWish = (wish: Wish): number => {
  if (wish === plain) return 0
  const { holding = nothing, value = "" } = wish
  return holding.reduce((bytes, { name }) => bytes + keptBytes + bytesOf(name), wishBytes + bytesOf(value))
}

export const bytesOfKey = (key: ClaimKey | undefined): number =>
  key === undefined ? 0 : keyBytes + bytesOf(key.name ?? "")

const nothing: NonNullable<Wish["holding"]> = []

// With their places in the tables, and the heads of their texts.
const sessionBytes = 400
const claimBytes = 520
const wishBytes = 120
const keyBytes = 200
const keptBytes = 230
