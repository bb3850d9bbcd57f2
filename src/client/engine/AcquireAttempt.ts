/**
 * One question for a lock, from its first attempt until it is decided or withdrawn. Several acquires of one named
 * owner that want the same share it, and the grant.
 *
 * If nobody wants the answer any more, nothing stays behind: the waiter leaves the queue, and a grant that is on its
 * way is released. This goes on in the background while the session lives. The end of the session ends the rest.
 */
import { SessionExpired, WaitTimeout } from "../../api/Problems.ts"
import type { Operation, Outcome, Problem } from "../../api/rpc/Conversation.ts"
import type { AcquireRequest } from "./AcquireRequest.ts"
import type { Acquisition } from "./Acquisition.ts"
import type { Call, Settled, TimedOut } from "./Call.ts"
import { type ClientSession, lostPart } from "./ClientSession.ts"
import { type Engine, graceMillis } from "./Dispatcher.ts"
import { giveBack, leaving } from "./GivingBack.ts"
import { type GrantFacts, HeldLock } from "./HeldLock.ts"
import { keptBy, operationOf, soonMillis, waitOf } from "./Operations.ts"
import type { OwnedClaim } from "./OwnedClaim.ts"
import type { Seqs } from "./SequenceWindow.ts"

type Granted = Extract<Outcome, { readonly _tag: "Granted" }>

export class Asking {
  readonly #request: AcquireRequest
  /** What a grant will have in common with this question. The claim is set if the caller named the owner. */
  readonly #facts: Pick<GrantFacts, "session" | "name" | "owner" | "claim">
  readonly #callers = new Set<Acquisition>()
  seq: number
  #call: Call | null = null
  #isSent = false
  /** Until when the node was asked to let it wait. */
  #askedUntil = 0
  /** The cluster has granted the lock, even if the client still asks about the rest of its hold. */
  #isGranted = false
  #isOver = false

  constructor(session: ClientSession, request: AcquireRequest, claim: OwnedClaim | null) {
    this.#request = request
    this.#facts = { session, name: request.name, owner: request.owner ?? session.nextOwner(), claim }
    this.seq = session.nextSeq()
    if (this.isWaiting) session.waiters.set(this, true)
  }

  /** Whether it waits in the queue, or will. */
  get isWaiting(): boolean {
    return this.#request.waitMillis !== null && !this.#isOver
  }

  /** Whether the answer is also one to that request. */
  answers({ waitMillis, params }: AcquireRequest): boolean {
    return waitMillis !== null && this.isWaiting && JSON.stringify(params) === JSON.stringify(this.#request.params)
  }

  join(caller: Acquisition): void {
    this.#callers.add(caller)
    if (this.#call === null) {
      this.#ask()
      this.#facts.claim?.enter(this)
    } else if (caller.deadline < this.#call.deadline) this.#ask()
    else if (this.#isSent && caller.deadline > this.#askedUntil) this.proceed()
  }

  /** The caller does not want the lock any more. */
  leave(caller: Acquisition): void {
    this.#callers.delete(caller)
    if (this.#callers.size === 0 && !this.#isOver) this.#withdraw()
  }

  /** Sends it, if it may go and has no answer yet. */
  proceed(): void {
    if (this.#call !== null) this.#engine.again(this.#call)
  }

  renumber(seqs: Seqs): void {
    const before = this.seq
    this.seq = seqs.next()
    seqs.done(before)
    this.proceed()
  }

  get #engine(): Engine {
    return this.#facts.session.options.engine
  }

  get #isItsTurn(): boolean {
    return this.#facts.claim?.isTurnOf(this) !== false
  }

  /** Asks until the first of the callers gives up. The others then go on. */
  #ask(): void {
    const { session } = this.#facts
    const waits = this.isWaiting && !this.#isGranted
    const [first] = this.#callers
    let deadline = Infinity
    for (const caller of this.#callers) deadline = Math.min(deadline, caller.deadline)
    if (this.#call !== null) this.#engine.drop(this.#call)
    this.#call = this.#engine.submit({
      session,
      operation: (id, now) => this.#operation(id, now),
      deadline: this.#isGranted ? Math.max(deadline, this.#engine.now) + graceMillis : deadline,
      waits,
      ...(waits && first?.request.heldLocks?.().length ? { moreAt: first.since + soonMillis } : undefined),
      mayGo: () => session.isReady && this.#isItsTurn,
      outlasts: () => this.#askedUntil > deadline || !this.#isItsTurn,
      settle: (settled) => this.#settle(settled)
    })
  }

  #operation(id: number, now: number): Operation {
    this.#isSent = true
    const [first] = this.#callers
    const asked = { id, owner: this.#facts.owner, seq: this.seq }
    for (const { deadline } of this.#callers) this.#askedUntil = Math.max(this.#askedUntil, deadline)
    if (first === undefined || !this.isWaiting || this.#isGranted) {
      return operationOf(this.#request, { ...asked, waitMs: 0 })
    }
    const kept = keptBy(first.request, now - first.since)
    return operationOf(this.#request, { ...asked, waitMs: waitOf(this.#askedUntil - now), ...kept })
  }

  #settle(settled: Settled): void {
    if (settled._tag === "TimedOut") return this.#timedOut(settled)
    if (settled._tag === "Granted" && !this.#isGranted && this.#isToConfirm(settled)) {
      this.#isGranted = true
      return this.#ask()
    }
    this.#end()
    if (settled._tag === "Granted") this.#grant(settled)
    else if (settled._tag === "Failed") this.#fail(settled.problem)
    else throw new Error(`broken invariant: ${settled._tag} settles no acquire`)
    return this.#facts.claim?.leave(this)
  }

  #timedOut({ isLinked, problem }: TimedOut): void {
    const { isClosed, now } = this.#engine
    const late = [...this.#callers].filter(({ deadline }) => deadline <= now || isClosed)
    const isItsTurn = this.#isItsTurn
    for (const caller of late) this.#callers.delete(caller)
    if (this.#callers.size === 0) this.#withdraw()
    else this.#ask()
    for (const caller of late) {
      // If others go on, or were before it, no node says that the time of this one is over.
      const isAlone = this.#askedUntil <= caller.deadline && isItsTurn
      caller.timedOut(problem ?? (isAlone || !isLinked ? null : new WaitTimeout({})))
    }
  }

  /** Nobody can join any more. */
  #end(): void {
    this.#isOver = true
    this.#facts.session.waiters.delete(this)
  }

  // A caller that got the grant may have released it already when the next one hears of it.
  #grant(granted: Granted): void {
    const { claim, session } = this.#facts
    session.seqs.done(this.seq)
    if (session.hasEnded && this.#isInTheWay) giveBack({ ...this.#facts, token: granted.token })
    for (const caller of this.#callers) {
      if (session.hasEnded) caller.failed(new SessionExpired({}))
      else if (granted.expiresInMs === 0 || claim?.hasGivenBack(granted.token) === true) caller.missed()
      else caller.granted(this.#lockOf(granted))
    }
  }

  // Each caller but the first may have come after the refusal, and asks for itself.
  #fail(problem: Problem): void {
    const { session } = this.#facts
    if (this.#isInTheWay) this.#withdraw()
    else session.seqs.done(this.seq)
    if (problem._tag === "SessionExpired") session.expired()
    const [first] = this.#callers
    for (const caller of this.#callers) caller.failed(problem, caller === first)
  }

  /** Whether what is left in the session blocks the client itself. */
  get #isInTheWay(): boolean {
    return this.#facts.claim === null && this.#facts.session.isInTheWay
  }

  // The answer gives the rest of the hold as of some moment after the question was sent. If the lock took long to
  // come, a second question gives a more precise rest. Over a slow link no answer is precise, so there is no third.
  #isToConfirm({ holdEndsInMs }: Granted): boolean {
    if (holdEndsInMs === undefined) return false
    return this.#engine.now - this.#call!.sentAt > this.#marginOf(holdEndsInMs) / 2
  }

  // The acquire that got this grant first may have had a longer maxHold than this one.
  #marginOf(holdEndsInMs: number): number {
    return Math.max(holdEndsInMs, this.#request.params.maxHoldMs ?? 0) * (1 - lostPart)
  }

  #lockOf({ holdEndsInMs: left, token }: Granted): HeldLock {
    const holdLostAt = left === undefined ? Infinity : this.#call!.sentAt + left - this.#marginOf(left)
    return new HeldLock({ ...this.#facts, token, holdLostAt })
  }

  /** An acquire that does not wait takes the waiter out of the queue, and its answer shows a grant that came first. */
  #withdraw(): void {
    const { claim, session } = this.#facts
    this.#end()
    if (this.#call !== null) this.#engine.drop(this.#call)
    if (!this.#isSent) {
      session.seqs.done(this.seq)
      return claim?.leave(this)
    }
    this.#call = this.#engine.submit({
      ...leaving(session),
      operation: (id, now) => this.#operation(id, now),
      settle: (settled) => {
        session.seqs.done(this.seq)
        const isHeld = settled._tag === "Granted" && settled.expiresInMs > 0
        if (isHeld && this.#isInTheWay) giveBack({ ...this.#facts, token: settled.token })
        else if (isHeld && claim?.hasGivenBack(settled.token) !== true) this.#lockOf(settled).takeBack()
        claim?.leave(this)
      }
    })
    return undefined
  }
}
