/**
 * The tables of the lock state machine, and the primitive transitions from which all rules are built.
 *
 * Each transition keeps the tables consistent. The rules call transitions to add, move and remove records, and set
 * some fields of a record themselves.
 *
 * Removing a holder or waiter does not grant the lock to the next waiter; only `wake` does. If several holders end
 * together, all of them are therefore removed before any lock is granted again.
 *
 * A snapshot may be in progress, so a transition or rule must call `changing()` before it changes or removes a record.
 */
import { DeadlineHeap } from "../data/DeadlineHeap.ts"
import { OrderedIndex } from "../data/OrderedIndex.ts"
import { ShardedMap } from "../data/ShardedMap.ts"
import { compareUtf8 } from "../data/Utf8Order.ts"
import { AccountUsageTable } from "./AccountUsage.ts"
import { acquireParamsOf } from "./AcquireParams.ts"
import { Claim } from "./Claim.ts"
import { Completions } from "./Completions.ts"
import type { EndReason } from "./EndReason.ts"
import { EventRecorder, hasQueuedEvent } from "./EventRecorder.ts"
import { FirstWaiterIndex } from "./FirstWaiterIndex.ts"
import type { FencingToken, LockName, RequestId, SessionHash } from "./Identifiers.ts"
import { Revisions } from "./keys/Revisions.ts"
import { Lock } from "./Lock.ts"
import type { Acquire, SessionSettings } from "./LockCommand.ts"
import type { LockReply, Settled } from "./LockReply.ts"
import { recordLoss } from "./LossNotifications.ts"
import { PendingRevocations } from "./PendingRevocations.ts"
import { bytesOfParams, RecordList, type TableRecord } from "./RecordList.ts"
import { departureOutcome, grantedReply, grantOutcome } from "./ReplyBuilders.ts"
import { RevokedSessions } from "./RevokedSessions.ts"
import { Session } from "./Session.ts"
import type { AcquireOutcome, DedupResult, Departure, Numbered, Outcome, ReleaseOutcome } from "./SessionDedup.ts"
import type { FormatVersion } from "./snapshot/Format.ts"
import type { SnapshotEncoder } from "./snapshot/SnapshotEncoder.ts"
import { addClaim, addLock, addSession } from "./TableInsertion.ts"
import { WaitForIndex } from "./WaitForIndex.ts"

const departureReasons: Partial<Record<Departure["kind"], EndReason>> = {
  WaitTimedOut: "timeout",
  AlreadyDone: "already-done"
}

export class LockState {
  /** The timestamp of the entry being applied. */
  time = 0
  lastToken = 0
  /** The number of records created so far. A new record takes its `order` from this counter. */
  created = 0
  /** No lock is granted before this time: after a restore, holders of the old cluster may still rely on their locks. */
  grantsAfter = 0
  /** The oldest snapshot format that supports every feature used so far: see `formatFor`. */
  format: FormatVersion = 2
  /** The snapshots in progress, which must copy each record before it changes. */
  snapshots: ReadonlyArray<SnapshotEncoder> = []
  readonly records = new RecordList()
  readonly sessions = new ShardedMap<SessionHash, Session>()
  readonly sessionOrder = new OrderedIndex<number, Session>((session) => session.order, (left, right) => left - right)
  /** The locks that are in use, by name. Idle locks are not stored. */
  readonly locks = new ShardedMap<LockName, Lock>()
  readonly lockOrder = new OrderedIndex<string, Lock>((lock) => lock.name, compareUtf8)
  /** The locks whose first waiter is blocked only by the delay after a restore (`grantsAfter`). */
  readonly heldBack = new OrderedIndex<number, Lock>((lock) => lock.order, (left, right) => left - right)
  readonly completions = new Completions()
  readonly deadlines = new DeadlineHeap<Session | Claim>()
  readonly recorder = new EventRecorder()
  readonly revisions: Revisions = new Revisions(this)
  readonly waitFor = new WaitForIndex()
  readonly queueHeads = new FirstWaiterIndex()
  readonly accounts = new AccountUsageTable()
  /** The grants that are being force-released, and the sessions that have yet to be notified. */
  readonly noticed = new PendingRevocations()
  readonly sessionsToNotify = new Set<SessionHash>()
  readonly revokedSessions = new RevokedSessions()
  held = 0
  waiting = 0
  #left: Array<Lock> = []
  #settled: Array<Settled> = []

  reply(request: RequestId, reply: LockReply): void {
    this.#settled.push({ request, reply })
  }

  /** Returns the replies produced since the last call, and clears them. */
  takeSettled(): ReadonlyArray<Settled> {
    const settled = this.#settled
    this.#settled = []
    return settled
  }

  /** Records the use of a feature that requires this snapshot format. */
  uses(format: FormatVersion): void {
    if (format > this.format) this.format = format
  }

  /** Must be called before mutating a record, so that a snapshot in progress can copy the record's current content. */
  changing<R extends TableRecord>(record: R): R {
    for (const snapshot of this.snapshots) snapshot.keep(record)
    return record
  }

  openSession(hash: SessionHash, { account, label, ttlMs }: SessionSettings, origin?: Acquire): Session {
    const session = new Session(hash, ttlMs, label, ++this.created, origin)
    addSession(this, session, account)
    this.restartTtl(session)
    return session
  }

  restartTtl(session: Session): void {
    if (session.isEndless) this.deadlines.cancel(this.changing(session))
    else this.deadlines.schedule(this.changing(session), this.time + session.ttlMs)
  }

  /** Changes a session's hash. Requests that use the old hash no longer find the session. */
  renameSession(session: Session, hash: SessionHash): void {
    this.sessions.delete(session.hash)
    this.changing(session).hash = hash
    this.sessions.add(hash, session)
  }

  /**
   * Checks whether a request is a duplicate, by its sequence number. This is the first step of each request (see
   * `SessionDedup`).
   */
  recall(session: Session, request: Numbered): DedupResult {
    if (request.seq === undefined && request.seqDone === undefined) return undefined
    return this.changing(session).recall(request)
  }

  /** Associates a request's sequence number, if it has one, with its waiter or its outcome. */
  note(session: Session, seq: number | undefined, what: Claim | Outcome): void {
    if (seq !== undefined) this.records.growSession(session, this.changing(session).note(seq, what))
  }

  noteRelease(session: Session, release: ReleaseOutcome): void {
    this.records.growSession(session, this.changing(session).noteRelease(release))
  }

  /** Ends a session with all its grants and waiters, if it has not ended already. Only an expiry starts lock-delays. */
  endSession(session: Session, how: "closed" | "expired"): void {
    if (!this.sessions.delete(session.hash)) return
    if (session.revocation !== undefined) this.revokedSessions.add(session.hash, session.revocation)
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

  /** Appends a new waiter to the lock's queue. If the lock was idle, this acquire sets the lock's permit limit. */
  enqueue(session: Session, command: Acquire, permits: number): Claim {
    const lock = this.locks.get(command.lock) ?? this.#newLock(command.lock, permits)
    const claim = new Claim(lock, session, command, ++this.created, this.time)
    addClaim(this, claim)
    this.note(session, command.seq, claim)
    return claim
  }

  /** Sets the time at which a waiter times out. */
  waitUntil(claim: Claim, deadline: number): void {
    const isNew = !hasQueuedEvent(claim)
    this.deadlines.schedule(this.changing(claim), deadline)
    if (!isNew) return
    this.queueHeads.begin(claim)
    this.recorder.queued(claim)
  }

  /**
   * Attaches a retried acquire to the existing waiter or grant. For a waiter, the retry replaces the previous attempt.
   * For a grant, both attempts share the grant.
   */
  adopt(claim: Claim, command: Acquire): void {
    this.changing(claim).olderSeqs = claim.session.memory?.seqsOf(claim, command.seq)
    claim.seq = command.seq
    if (claim.phase === "waiting") {
      this.reply(claim.attempt, { _tag: "Superseded" })
      claim.attempt = command.request
      this.note(claim.session, command.seq, claim)
    } else {
      claim.addAttempt(command.request)
      this.note(claim.session, command.seq, grantOutcome(claim))
    }
  }

  setValue(claim: Claim, value: string): void {
    const before = bytesOfParams(claim.params)
    this.revisions.modify(claim, () => this.changing(claim).params = acquireParamsOf({ ...claim.params, value }))
    this.records.growClaim(claim, bytesOfParams(claim.params) - before)
    this.recorder.changed(claim)
  }

  /** Removes a waiter that did not get the lock, and stores that outcome for the deduplication of its requests. */
  leave(claim: Claim, departure: Departure): void {
    this.#settleSeqs(claim, departureOutcome(departure, claim))
    this.#withdraw(claim, departureReasons[departure.kind] ?? "withdrawn")
  }

  /**
   * Withdraws an acquire attempt whose client disconnected. If the attempt is still waiting, the waiter is removed. If
   * the attempt was granted, the grant ends. The exception is a grant that was also returned to another attempt, since
   * the client may have received it on another connection.
   *
   * Returns true if the waiter or grant was removed. Its deduplication records are then removed too.
   */
  abandon(claim: Claim, attempt: RequestId): boolean {
    if (!this.changing(claim).removeAttempt(attempt)) return false
    if (claim.phase === "waiting") this.reply(attempt, { _tag: "Abandoned", withdrawn: true })
    for (const seq of claim.seqs) this.changing(claim.session).unnote(seq)
    this.#withdraw(claim, "withdrawn")
    return true
  }

  /**
   * Ends a grant that its client did not release, and starts the lock-delay, which gives the former holder time to stop
   * its work.
   */
  expire(claim: Claim, reason: EndReason): void {
    recordLoss(this, claim)
    const { lockDelayMs } = claim.params
    if (lockDelayMs <= 0 || claim.session.hasClientLeft) return this.end(claim, reason)
    this.recorder.ended(claim, reason, this.time)
    const ends = this.time + lockDelayMs
    this.revisions.modify(claim, () => claim.lock.delay(this.changing(claim), ends))
    this.#detach(claim)
    this.deadlines.schedule(claim, ends)
  }

  /** Ends a grant or a wait without a lock-delay. */
  end(claim: Claim, reason: EndReason): void {
    this.recorder.ended(claim, reason, this.time)
    this.free(claim)
  }

  /** Removes a holder, waiter or lock-delay from the tables. */
  free(claim: Claim): void {
    this.revisions.removing(claim)
    this.records.remove(this.changing(claim))
    if (claim.phase !== "delayed") this.#detach(claim)
    const { firstWaiting } = claim.lock
    claim.lock.remove(claim)
    this.queueHeads.move(firstWaiting, claim.lock)
    this.deadlines.cancel(claim)
    this.#left.push(claim.lock)
  }

  /**
   * Processes each lock that has lost a holder or waiter: grants the lock to eligible waiters, or deletes the lock if
   * it is now idle.
   */
  wake(): void {
    if (this.#left.length === 0) return
    for (const lock of this.#left) {
      this.grantWaiters(lock)
      if (lock.isIdle) this.#removeLock(lock)
    }
    this.#left = []
  }

  /**
   * Grants the lock to waiters in queue order, until a waiter is incompatible with the holders. No waiter overtakes
   * another.
   */
  grantWaiters(lock: Lock): void {
    this.#clearHeldBack(lock)
    if (this.time < this.grantsAfter) {
      if (lock.admitsNext) this.heldBack.add(lock)
      return
    }
    while (lock.admitsNext) this.#grantFirst(lock)
  }

  #clearHeldBack(lock: Lock): void {
    if (this.heldBack.first !== undefined) this.heldBack.remove(lock.order)
  }

  #settleSeqs(claim: Claim, outcome: AcquireOutcome): void {
    for (const seq of claim.seqs) this.note(claim.session, seq, outcome)
  }

  #grantFirst(lock: Lock): void {
    this.lastToken++
    this.waitFor.remove(this.changing(lock.firstWaiting!))
    const claim = this.changing(lock).grantFirst(this.lastToken as FencingToken)
    this.queueHeads.move(claim, lock)
    const waitedSince = claim.since
    claim.since = this.time
    this.count(claim.session, "waiting", -1)
    this.count(claim.session, "held", 1)
    const { maxHoldMs } = claim.params
    if (maxHoldMs === undefined) this.deadlines.cancel(claim)
    else this.deadlines.schedule(claim, this.time + maxHoldMs)
    // The client only now learns of its implicit session, so the TTL starts now.
    if (claim.isOpeningSession) this.restartTtl(claim.session)
    this.#settleSeqs(claim, grantOutcome(claim))
    this.reply(claim.attempt, grantedReply(claim, this.time))
    this.recorder.granted(claim, waitedSince)
    this.revisions.granted(claim)
  }

  // If the withdrawn attempt created the session, the session ends too: its client never learns the ID.
  #withdraw(claim: Claim, reason: EndReason): void {
    this.end(claim, reason)
    if (claim.isOpeningSession) this.endSession(claim.session, "closed")
  }

  #detach(claim: Claim): void {
    this.count(claim.session, claim.phase === "waiting" ? "waiting" : "held", -1)
    if (claim.phase === "waiting") this.waitFor.remove(claim)
    else if (claim.notice !== undefined) this.noticed.remove(claim)
    if (claim.params.runKey !== undefined) this.completions.unreserve(claim)
    claim.session.detach(claim)
    // Such a session exists only for its locks, and no client would close it.
    if ((claim.session.isEndless || claim.session.hasClientLeft) && claim.session.firstClaim === undefined) {
      this.endSession(claim.session, "closed")
    }
  }

  /** Updates the counters of grants and waiters, for the table and for the session. */
  count(session: Session, phase: "waiting" | "held", by: 1 | -1): void {
    if (phase === "held") this.held += by
    else this.waiting += by
    session.count(phase, by)
  }

  #newLock(name: LockName, permits: number): Lock {
    const lock = new Lock(name, permits, ++this.created)
    addLock(this, lock)
    return lock
  }

  // Called once for each claim that left the lock, so the lock may already have been removed.
  #removeLock(lock: Lock): void {
    if (!this.locks.delete(lock.name)) return
    this.records.remove(this.changing(lock))
    this.lockOrder.remove(lock.name)
    this.#clearHeldBack(lock)
  }
}
