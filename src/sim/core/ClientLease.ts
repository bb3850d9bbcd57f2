/**
 * The client's view of a session: its local deadline and its request sequence numbers. The deadline is 90% of the TTL
 * on the client's clock, measured from before the renewal was sent.
 */
import { SessionHash } from "../../lock/Identifiers.ts"
import type { Notice } from "../../lock/LockReply.ts"

/** The fraction of a TTL or maximum hold time after which a client gives up the lock. */
const clientShare = 0.9

export class Lease {
  readonly session: SessionHash
  /** The shortest TTL that the client has ever requested. A delayed duplicate of that request may still take effect. */
  ttlMillis: number
  /** The time at which the client gives up the session, in global simulation time rather than on its own clock. */
  deadline: number
  /** The client has given up the session, or a node has reported it expired. */
  isOver = false
  /** The client has requested to end the session. */
  isEnding = false
  /** Whether the session receives revocation notices. */
  readonly receivesNotices: boolean
  readonly #rate: number
  /** The deadline of each revoked grant, by fencing token. A revocation notice may arrive before its grant. */
  readonly #ends = new Map<number, number>()
  #seq = 0
  readonly #open = new Set<number>()

  constructor(name: string, ttlMillis: number, sentAt: number, rate: number, receivesNotices: boolean) {
    this.session = SessionHash.make(name)
    this.ttlMillis = ttlMillis
    this.#rate = rate
    this.receivesNotices = receivesNotices
    this.deadline = this.until(sentAt, ttlMillis)
  }

  /** The local deadline for a period of `millis` that started no earlier than `sentAt`. */
  until(sentAt: number, millis: number): number {
    return sentAt + (clientShare * millis) / this.#rate
  }

  /** Records that the client is requesting a new TTL, which may take effect at any time. Returns `requested`. */
  requestTtl<Ttl extends { readonly ttlMs: number } | undefined>(requested: Ttl, now: number): Ttl {
    if (requested === undefined || requested.ttlMs >= this.ttlMillis) return requested
    this.ttlMillis = requested.ttlMs
    this.deadline = Math.min(this.deadline, this.until(now, requested.ttlMs))
    return requested
  }

  renewed(sentAt: number): void {
    this.deadline = Math.max(this.deadline, this.until(sentAt, this.ttlMillis))
  }

  /** Records a revocation notice. Returns false for a duplicate. */
  noticed({ endsInMs, token }: Pick<Notice, "endsInMs" | "token">, sentAt: number): boolean {
    const before = this.#ends.get(token)
    this.#ends.set(token, Math.min(before ?? Infinity, this.until(sentAt, endsInMs)))
    return before === undefined
  }

  endOf(token: number): number {
    return Math.min(this.deadline, this.#ends.get(token) ?? Infinity)
  }

  nextSeq(): number {
    this.#seq += 1
    this.#open.add(this.#seq)
    return this.#seq
  }

  /** The deduplication fields of a request. */
  numbered(seq: number): { readonly session: SessionHash; readonly seq: number; readonly seqDone: number } {
    return { session: this.session, seq, seqDone: Math.min(this.seqDone, seq - 1) }
  }

  close(seq: number): void {
    this.#open.delete(seq)
  }

  /** The highest sequence number up to which every request is complete or abandoned. */
  get seqDone(): number {
    let lowest = this.#seq + 1
    for (const seq of this.#open) lowest = Math.min(lowest, seq)
    return lowest - 1
  }
}
