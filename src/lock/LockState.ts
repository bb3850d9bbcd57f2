/**
 * The tables of the lock state machine, and the few transitions from which all its rules are made.
 *
 * Each transition keeps the tables consistent. The rules (AcquireRules, ReleaseRules, LockTable) choose the
 * transitions and never change a record themselves. After a claim has left a lock, the next claim is granted only in
 * `wake`. So everything that ends together ends before any of it is granted again.
 *
 * A snapshot may be under way, so each change or removal of a record begins with `changing`.
 */
import { AccountUses } from "./AccountUse.ts"
import { addClaim, addLock, addSession } from "./Adding.ts"
import { Chronicle, isTold } from "./Chronicle.ts"
import { Claim } from "./Claim.ts"
import { DeadlineHeap } from "./DeadlineHeap.ts"
import type { EndReason } from "./EndReason.ts"
import { Fronts } from "./Fronts.ts"
import type { FencingToken, LockName, RequestId, SessionHash } from "./Identifiers.ts"
import { Keeping } from "./Keeping.ts"
import { Revisions } from "./keys/Revisions.ts"
import { Lock } from "./Lock.ts"
import type { Acquire, Mint } from "./LockCommand.ts"
import { departureOutcome, grantedReply, grantOutcome } from "./LockFacts.ts"
import type { LockReply, Settled } from "./LockReply.ts"
import { lose } from "./Losses.ts"
import { Noticed } from "./Noticed.ts"
import { OrderedIndex } from "./OrderedIndex.ts"
import { bytesOfWish, Records } from "./Records.ts"
import type { AcquireOutcome, Departure, Numbered, Outcome, Recalled, ReleaseOutcome } from "./RequestMemory.ts"
import { Session } from "./Session.ts"
import { ShardedMap } from "./ShardedMap.ts"
import type { FormatVersion } from "./snapshot/Format.ts"
import type { Snapshotting } from "./snapshot/Snapshotting.ts"
import { compareUtf8 } from "./Utf8Order.ts"
import { wishOf } from "./Wish.ts"

export class LockState {
  /** The stamp of the entry that is being applied. */
  time = 0
  lastToken = 0
  /** How many sessions, locks and claims were made so far. Each gets its `order` from it. */
  created = 0
  /** No lock is granted before this time: after a restore, holders of the old cluster may still rely on their locks. */
  grantsAfter = 0
  /** The earliest format of snapshots that has room for all that was used so far: see `formatFor`. */
  format: FormatVersion = 2
  /** The snapshot under way, which needs each record before it changes. */
  snapshot: Snapshotting | undefined = undefined
  readonly records = new Records()
  readonly sessions = new ShardedMap<SessionHash, Session>()
  readonly sessionOrder = new OrderedIndex<number, Session>((session) => session.order, (left, right) => left - right)
  /** Only the locks that are in use. */
  readonly locks = new ShardedMap<LockName, Lock>()
  readonly lockOrder = new OrderedIndex<string, Lock>((lock) => lock.name, compareUtf8)
  /** All locks that admit their next waiter, which happens only because of `grantsAfter`. */
  readonly heldBack = new OrderedIndex<number, Lock>((lock) => lock.order, (left, right) => left - right)
  readonly deadlines = new DeadlineHeap<Session | Claim>()
  readonly chronicle = new Chronicle()
  readonly revisions: Revisions = new Revisions(this)
  readonly keeping = new Keeping()
  readonly fronts = new Fronts()
  readonly accounts = new AccountUses()
  /** The grants that are taken back, and the sessions that still have to learn of it. */
  readonly noticed = new Noticed()
  readonly toTell = new Set<SessionHash>()
  held = 0
  waiting = 0
  #left: Array<Lock> = []
  #settled: Array<Settled> = []

  reply(request: RequestId, reply: LockReply): void {
    this.#settled.push({ request, reply })
  }

  /** The replies since the last call. */
  takeSettled(): ReadonlyArray<Settled> {
    const settled = this.#settled
    this.#settled = []
    return settled
  }

  /** A feature is used that came with this format of snapshots. */
  uses(format: FormatVersion): void {
    if (format > this.format) this.format = format
  }

  /** Call this before you change a record: it saves the present content for the snapshot. */
  changing<R extends Session | Lock | Claim>(record: R): R {
    this.snapshot?.keep(record)
    return record
  }

  openSession(hash: SessionHash, { account, label, ttlMs }: Mint, mint?: Acquire): Session {
    const session = new Session(hash, ttlMs, label, ++this.created, mint)
    addSession(this, session, account)
    this.restartTtl(session)
    return session
  }

  restartTtl(session: Session): void {
    if (session.isEndless) this.deadlines.cancel(this.changing(session))
    else this.deadlines.schedule(this.changing(session), this.time + session.ttlMs)
  }

  /** Requests that name the old hash no longer find the session. */
  renameSession(session: Session, hash: SessionHash): void {
    this.sessions.delete(session.hash)
    this.changing(session).hash = hash
    this.sessions.add(hash, session)
  }

  /** The first step of each request: see `RequestMemory`. */
  recall(session: Session, request: Numbered): Recalled {
    if (request.seq === undefined && request.seqDone === undefined) return undefined
    return this.changing(session).recall(request)
  }

  /** Sets what the `seq`, if there is one, stands for from now on. */
  note(session: Session, seq: number | undefined, what: Claim | Outcome): void {
    if (seq !== undefined) this.records.growSession(session, this.changing(session).note(seq, what))
  }

  noteRelease(session: Session, release: ReleaseOutcome): void {
    this.records.growSession(session, this.changing(session).noteRelease(release))
  }

  /** Ends a session with all its grants and waiters, if it has not ended already. Only an expiry starts lock-delays. */
  endSession(session: Session, how: "closed" | "expired"): void {
    if (!this.sessions.delete(session.hash)) return
    this.records.remove(this.changing(session))
    this.sessionOrder.remove(session.order)
    this.deadlines.cancel(session)
    session.forgetAll()
    if (session.use !== undefined) this.accounts.leave(session.use)
    for (let claim = session.firstClaim; claim !== undefined; claim = session.firstClaim) {
      if (claim.phase === "waiting") this.reply(claim.attempt, { _tag: "SessionExpired" })
      if (claim.phase === "held" && how === "expired") this.expire(claim, session.lossAt(this.time))
      else this.end(claim, how === "expired" ? "session-expired" : "session-ended")
    }
  }

  /** Adds a new claim at the end of the lock's queue. If the lock was idle, the claim sets its limit. */
  enqueue(session: Session, command: Acquire, permits: number): Claim {
    const lock = this.locks.get(command.lock) ?? this.#newLock(command.lock, permits)
    const claim = new Claim(lock, session, command, ++this.created, this.time)
    addClaim(this, claim)
    this.note(session, command.seq, claim)
    return claim
  }

  /** Sets when the claim's wait ends without a grant. */
  waitUntil(claim: Claim, deadline: number): void {
    const isNew = !isTold(claim)
    this.deadlines.schedule(this.changing(claim), deadline)
    if (!isNew) return
    this.fronts.begin(claim)
    this.chronicle.queued(claim)
  }

  /** A newer attempt joins the claim. It replaces the attempt of a waiter, and is answered with a grant like others. */
  adopt(claim: Claim, command: Acquire): void {
    this.changing(claim).olderSeqs = claim.session.memory?.seqsOf(claim, command.seq)
    claim.seq = command.seq
    if (claim.phase === "waiting") {
      this.reply(claim.attempt, { _tag: "Superseded" })
      claim.attempt = command.request
      this.note(claim.session, command.seq, claim)
    } else {
      claim.tell(command.request)
      this.note(claim.session, command.seq, grantOutcome(claim))
    }
  }

  setValue(claim: Claim, value: string): void {
    const before = bytesOfWish(claim.wish)
    this.revisions.modify(claim, () => this.changing(claim).wish = wishOf({ ...claim.wish, value }))
    this.records.growClaim(claim, bytesOfWish(claim.wish) - before)
    this.chronicle.changed(claim)
  }

  /** A waiter leaves without a grant. The outcome of its requests is remembered. */
  leave(claim: Claim, departure: Departure): void {
    this.#settleSeqs(claim, departureOutcome(departure, claim))
    this.#withdraw(claim, departure.kind === "WaitTimedOut" ? "timeout" : "withdrawn")
  }

  /**
   * An attempt is withdrawn because its client hung up. A waiter leaves if this is its latest attempt. A grant ends if
   * no other attempt was answered with it: the client may have the answer to an attempt over another link. Returns
   * whether the claim is gone, as if it had never existed.
   */
  abandon(claim: Claim, attempt: RequestId): boolean {
    if (!this.changing(claim).untell(attempt)) return false
    if (claim.phase === "waiting") this.reply(attempt, { _tag: "Abandoned", withdrawn: true })
    for (const seq of claim.seqs) this.changing(claim.session).unnote(seq)
    this.#withdraw(claim, "withdrawn")
    return true
  }

  /** A grant ends that its client did not release. Work that still relies on it has the lock-delay to notice that. */
  expire(claim: Claim, reason: EndReason): void {
    lose(this, claim)
    const { lockDelayMs } = claim.wish
    if (lockDelayMs <= 0 || claim.session.isLeft) return this.end(claim, reason)
    this.chronicle.ended(claim, reason, this.time)
    const ends = this.time + lockDelayMs
    this.revisions.modify(claim, () => claim.lock.delay(this.changing(claim), ends))
    this.#detach(claim)
    this.deadlines.schedule(claim, ends)
  }

  /** A grant or a wait ends, without a lock-delay. */
  end(claim: Claim, reason: EndReason): void {
    this.chronicle.ended(claim, reason, this.time)
    this.free(claim)
  }

  /** Removes a claim of any phase. */
  free(claim: Claim): void {
    this.revisions.removing(claim)
    this.records.remove(this.changing(claim))
    if (claim.phase !== "delayed") this.#detach(claim)
    const { firstWaiting } = claim.lock
    claim.lock.remove(claim)
    this.fronts.move(firstWaiting, claim.lock)
    this.deadlines.cancel(claim)
    this.#left.push(claim.lock)
  }

  /** Grants the locks that claims have left, as far as possible, and removes those that are idle. */
  wake(): void {
    if (this.#left.length === 0) return
    for (const lock of this.#left) {
      this.grantWaiters(lock)
      if (lock.isIdle) this.#removeLock(lock)
    }
    this.#left.length = 0
  }

  /** Grants the lock from the head of the queue, as long as the first waiter fits. No claim overtakes another. */
  grantWaiters(lock: Lock): void {
    this.#letGo(lock)
    if (this.time < this.grantsAfter) {
      if (lock.admitsNext) this.heldBack.add(lock)
      return
    }
    while (lock.admitsNext) this.#grantFirst(lock)
  }

  #letGo(lock: Lock): void {
    if (this.heldBack.first !== undefined) this.heldBack.remove(lock.order)
  }

  #settleSeqs(claim: Claim, outcome: AcquireOutcome): void {
    for (const seq of claim.seqs) this.note(claim.session, seq, outcome)
  }

  #grantFirst(lock: Lock): void {
    this.lastToken++
    this.keeping.remove(this.changing(lock.firstWaiting!))
    const claim = this.changing(lock).grantFirst(this.lastToken as FencingToken)
    this.fronts.move(claim, lock)
    const waitedSince = claim.since
    claim.since = this.time
    this.count(claim.session, "waiting", -1)
    this.count(claim.session, "held", 1)
    const { maxHoldMs } = claim.wish
    if (maxHoldMs === undefined) this.deadlines.cancel(claim)
    else this.deadlines.schedule(claim, this.time + maxHoldMs)
    // The client learns of the session only now.
    if (claim.isMinting) this.restartTtl(claim.session)
    this.#settleSeqs(claim, grantOutcome(claim))
    this.reply(claim.attempt, grantedReply(claim, this.time))
    this.chronicle.granted(claim, waitedSince)
    this.revisions.granted(claim)
  }

  // If the withdrawn attempt has made the session, the session ends too: its client never learns the id.
  #withdraw(claim: Claim, reason: EndReason): void {
    this.end(claim, reason)
    if (claim.isMinting) this.endSession(claim.session, "closed")
  }

  #detach(claim: Claim): void {
    this.count(claim.session, claim.phase === "waiting" ? "waiting" : "held", -1)
    if (claim.phase === "waiting") this.keeping.remove(claim)
    else if (claim.notice !== undefined) this.noticed.remove(claim)
    claim.session.detach(claim)
    // Nobody else would end it.
    if ((claim.session.isEndless || claim.session.isLeft) && claim.session.firstClaim === undefined) {
      this.endSession(claim.session, "closed")
    }
  }

  /** Counts a claim that begins or ends to wait or to hold. */
  count(session: Session, phase: "waiting" | "held", by: 1 | -1): void {
    this[phase] += by
    session.count(phase === "waiting" ? "waits" : "holds", by)
  }

  #newLock(name: LockName, permits: number): Lock {
    const lock = new Lock(name, permits, ++this.created)
    addLock(this, lock)
    return lock
  }

  // If several claims have left a lock together, this is called once for each of them.
  #removeLock(lock: Lock): void {
    if (!this.locks.delete(lock.name)) return
    this.records.remove(this.changing(lock))
    this.lockOrder.remove(lock.name)
    this.#letGo(lock)
  }
}
