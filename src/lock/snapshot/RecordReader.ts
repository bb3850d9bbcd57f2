/**
 * Decodes the records written by `RecordWriter`, and adds them to the tables one at a time.
 *
 * The bytes are checksummed and come from this program, but are still validated: a dangling reference, a misplaced
 * record or a duplicate throws. No other code sees the tables until reading is complete.
 */
import type { ByteReader } from "../../data/ByteReader.ts"
import { kindBySchema } from "../../data/EmbeddedSchemaCodec.ts"
import { type AcquireParams, acquireParamsOf } from "../AcquireParams.ts"
import { Claim, type Phase } from "../Claim.ts"
import { Completion, completionsPerLockMax } from "../Completions.ts"
import type { FencingToken, LockMode, LockName, RequestId, SessionHash } from "../Identifiers.ts"
import { Lock } from "../Lock.ts"
import type { CompletedRun, CycleStep, Deadlock } from "../LockReply.ts"
import type { LockState } from "../LockState.ts"
import { Session } from "../Session.ts"
import type { Outcome, ReleaseOutcome } from "../SessionDedup.ts"
import { addClaim, addCompletion, addLock, addSession } from "../TableInsertion.ts"
import {
  claimFlags,
  extensionCodec,
  type Extensions,
  outcomeFlags,
  outcomeKinds,
  outcomeMask,
  phaseMask,
  phases,
  recordKinds,
  sessionFlags,
  type SnapshotHeader
} from "./Format.ts"
import { MalformedSnapshot } from "./MalformedSnapshot.ts"

export class RecordReader {
  readonly #state: LockState
  readonly #moment: SnapshotHeader
  // In creation order, which is also the order in which they are read.
  readonly #sessions: Array<Session> = []
  readonly #locks: Array<Lock> = []
  /** The number of locks read so far that have no holder or waiter yet. */
  #idle = 0

  constructor(state: LockState, moment: SnapshotHeader) {
    this.#state = state
    this.#moment = moment
  }

  read(from: ByteReader, order: number): void {
    const first = from.byte()
    const more = first === kindBySchema ? readExtensions(from) : nothing
    const kind = first === kindBySchema ? from.byte() : first
    if (kind === recordKinds.claim) this.#readClaim(from, order, more)
    else if (kind === recordKinds.lock) this.#readLock(from, order, more)
    else if (kind === recordKinds.session) this.#readSession(from, order, more)
    else if (kind === recordKinds.completion) this.#readCompletion(from, order)
    else throw new MalformedSnapshot(`unknown record kind ${kind}`)
  }

  /** Completes decoding after the last record, and returns the locks in creation order. */
  finish(): ReadonlyArray<Lock> {
    if (this.#idle > 0) throw new MalformedSnapshot(`${this.#idle} locks have no holder and no waiter`)
    return this.#locks
  }

  #readLock(from: ByteReader, order: number, { isResized }: Extensions): void {
    const name = from.text() as LockName
    const lock = new Lock(name, from.count(), order)
    const behind = from.count()
    if (behind > 0) lock.lastToken = this.#token(behind - 1)
    if (isResized === true) lock.resize(lock.permits)
    addLock(this.#state, lock)
    this.#locks.push(lock)
    if (this.#state.locks.size < this.#locks.length) throw new MalformedSnapshot("duplicate lock")
    this.#idle++
  }

  #readCompletion(from: ByteReader, order: number): void {
    const [name, run] = [from.text() as LockName, readRun(from)]
    const earlier = this.#state.completions.of(name)
    const isInOrder = run.token > (earlier.at(-1)?.run.token ?? 0) && run.token <= this.#moment.lastToken
    if (!isInOrder || earlier.length >= completionsPerLockMax) throw new MalformedSnapshot("misplaced completion")
    const account = from.byte() === 0 ? undefined : from.text()
    addCompletion(this.#state, new Completion(name, run, account, order))
  }

  #readSession(from: ByteReader, order: number, { lost = [], revocation }: Extensions): void {
    const flags = from.byte()
    const hash = from.text() as SessionHash
    const label = from.text()
    const ttlMs = from.number()
    const left = from.number()
    if (left === Infinity && ttlMs !== Infinity) {
      throw new MalformedSnapshot("a session with a finite TTL has no deadline")
    }
    const origin = flags & sessionFlags.implicit
      ? { lock: from.text() as LockName, request: from.text() as RequestId }
      : undefined
    const session = new Session(hash, ttlMs, label, order, origin)
    session.supportsNotices = (flags & sessionFlags.supportsNotices) !== 0
    session.hasClientLeft = (flags & sessionFlags.left) !== 0
    session.lost = lost
    if (revocation !== undefined) {
      const { forMs, ...notice } = revocation
      session.revocation = { ...notice, until: this.#time(forMs) }
    }
    addSession(this.#state, session, flags & sessionFlags.account ? from.text() : undefined)
    if (left !== Infinity) this.#state.deadlines.schedule(session, this.#time(left))
    if (flags & sessionFlags.memory) this.#readMemory(from, session)
    this.#sessions.push(session)
    if (this.#state.sessions.size < this.#sessions.length) throw new MalformedSnapshot("duplicate session")
  }

  #readMemory(from: ByteReader, session: Session): void {
    session.recall({ seqDone: from.count() - 1 })
    for (let left = from.count(); left > 0; left--) this.#state.note(session, from.count(), readOutcome(from))
    for (let left = from.count(); left > 0; left--) this.#state.noteRelease(session, readRelease(from))
  }

  #readClaim(from: ByteReader, order: number, { key, notice, params }: Extensions): void {
    const long = params && acquireParamsOf(params)
    const flags = from.byte()
    const phase = phases[flags & phaseMask]
    if (phase === undefined) throw new MalformedSnapshot("a claim has an unknown phase")
    const lock = this.#lockOf(order - from.count())
    const deadline = flags & claimFlags.deadline ? this.#time(from.number()) : Infinity
    if (phase === "delayed" && deadline === Infinity) throw new MalformedSnapshot("a lock-delay has no deadline")
    const claim = phase === "delayed"
      ? new Claim(lock, ended, { ...noRequest, params: long ?? acquireParamsOf({ mode: modeOf(flags) }) }, order, 0)
      : this.#readActiveClaim(from, lock, order, flags, phase, long)
    claim.phase = phase
    claim.notice = notice
    claim.key = key
    this.#put(claim, deadline)
  }

  #readActiveClaim(
    from: ByteReader,
    lock: Lock,
    order: number,
    flags: number,
    phase: Phase,
    long?: AcquireParams
  ): Claim {
    const token = phase === "held" ? this.#token(from.count()) : undefined
    const session = this.#sessionOf(order - from.count())
    const since = this.#time(-from.number())
    const grantedWall = phase === "held" ? this.#moment.wallMillis - from.number() : 0
    const owner = from.text()
    const request = from.text() as RequestId
    const short = {
      mode: modeOf(flags),
      permits: lock.permits,
      lockDelayMs: from.number(),
      value: flags & claimFlags.value ? from.text() : undefined,
      maxHoldMs: flags & claimFlags.maxHold ? from.number() : undefined
    }
    const seq = flags & claimFlags.seq ? from.count() : undefined
    const acquire = { owner, request, params: long ?? acquireParamsOf(short), seq }
    const claim = new Claim(lock, session, acquire, order, since)
    claim.token = token
    claim.grantedWall = grantedWall
    if (flags & claimFlags.older) readOlder(from, claim)
    return claim
  }

  #put(claim: Claim, deadline: number): void {
    const { lock, phase, session } = claim
    if (phase !== "waiting" && lock.firstWaiting !== undefined) throw new MalformedSnapshot("a grant follows a waiter")
    if (phase !== "waiting" && !lock.isResized && !lock.admits(claim)) {
      throw new MalformedSnapshot("more grants than the lock allows")
    }
    if (phase !== "delayed" && lock.find(session, claim.owner)) throw new MalformedSnapshot("duplicate claim")
    if (lock.isIdle) this.#idle--
    addClaim(this.#state, claim)
    if (deadline !== Infinity) this.#state.deadlines.schedule(claim, deadline)
    if (phase === "delayed") lock.noteDelay(deadline)
    if (phase !== "waiting") return
    this.#state.queueHeads.begin(claim)
    // While a claim waits, its `seq` values map to it.
    for (const seq of claim.seqs) this.#state.note(session, seq, claim)
  }

  // Most claims belong to the lock just before them.
  #lockOf(order: number): Lock {
    const last = this.#locks.at(-1)
    const lock = last?.order === order ? last : withOrder(this.#locks, order)
    if (lock === undefined) throw new MalformedSnapshot("a claim refers to an unknown lock")
    return lock
  }

  #sessionOf(order: number): Session {
    const session = withOrder(this.#sessions, order)
    if (session === undefined) throw new MalformedSnapshot("a claim refers to an unknown session")
    return session
  }

  #token(behind: number): FencingToken {
    const token = this.#moment.lastToken - behind
    if (token < 1) throw new MalformedSnapshot(`invalid token ${token}`)
    return token as FencingToken
  }

  #time(fromNow: number): number {
    const time = this.#moment.time + fromNow
    if (!Number.isFinite(time)) throw new MalformedSnapshot(`invalid time ${time}`)
    return time
  }
}

/** A placeholder session for claims in lock-delay. Their real sessions may have ended, and are no longer needed. */
const ended = new Session("" as SessionHash, 0, "", 0, undefined)

const noRequest = { owner: "", request: "" as RequestId }

const modeOf = (flags: number): LockMode => flags & claimFlags.shared ? "shared" : "exclusive"

const nothing: Extensions = {}

const readExtensions = (from: ByteReader): Extensions => {
  try {
    return extensionCodec.read(from)
  } catch {
    throw new MalformedSnapshot("unreadable record extensions")
  }
}

const readOlder = (from: ByteReader, claim: Claim): void => {
  claim.olderSeqs = readList(from, () => from.count())
  claim.olderAttempts = readList(from, () => from.text() as RequestId)
}

/** Reads an optional list. The encoding distinguishes an empty list from a missing list. */
const readList = <A>(from: ByteReader, read: () => A): Array<A> | undefined => {
  const header = from.count()
  if (header === 0) return undefined
  const list: Array<A> = []
  for (let left = header - 1; left > 0; left--) list.push(read())
  return list
}

const readOutcome = (from: ByteReader): Outcome => {
  const flags = from.byte()
  const kind = outcomeKinds[flags & outcomeMask]
  const lock = from.text() as LockName
  const owner = flags & outcomeFlags.owner ? from.text() : undefined
  const mode = flags & outcomeFlags.shared ? "shared" : "exclusive"
  if (kind === "Released" || kind === "NotHolder") return { kind, lock, owner, token: from.count() as FencingToken }
  if (kind === undefined || owner === undefined) throw new MalformedSnapshot("an outcome lacks a valid kind or owner")
  if (kind === "Granted") return { kind, lock, owner, mode, token: from.count() as FencingToken }
  if (kind === "Deadlock") return { kind, lock, owner, circle: readCircle(from) }
  if (kind === "AlreadyDone") return { kind, lock, owner, run: readRun(from) }
  if (kind === "ModeConflict") return { kind, lock, owner, mode, permits: from.count() }
  return { kind, lock, owner }
}

const readRun = (from: ByteReader): CompletedRun => ({
  runKey: from.text(),
  token: from.count() as FencingToken,
  label: from.text(),
  completedAtMs: from.number()
})

const readCircle = (from: ByteReader): Deadlock["circle"] => {
  const circle: Array<CycleStep> = []
  for (let left = from.count(); left > 0; left--) {
    const [name, label, token] = [from.text() as LockName, from.text(), from.count() as FencingToken]
    circle.push({ name, label, token: token === 0 ? null : token })
  }
  return circle
}

const readRelease = (from: ByteReader): ReleaseOutcome => {
  const outcome = readOutcome(from)
  if (outcome.kind !== "Released" && outcome.kind !== "NotHolder") {
    throw new MalformedSnapshot("expected a release outcome")
  }
  return outcome
}

/** Binary search for the record with this `order`. */
const withOrder = <T extends { readonly order: number }>(records: ReadonlyArray<T>, order: number): T | undefined => {
  let low = 0
  let high = records.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (records[middle]!.order < order) low = middle + 1
    else high = middle
  }
  return records[low]?.order === order ? records[low] : undefined
}
