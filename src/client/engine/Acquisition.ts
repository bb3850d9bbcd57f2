/**
 * One acquire, from its beginning to its grant, its refusal, or its end by the caller. It asks the cluster, and asks
 * again if an answer decides nothing: see `Asking.ts`.
 */
import { LockHeld, WaitTimeout } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/Conversation.ts"
import type { AcquireError, Unavailable } from "../ClientErrors.ts"
import { Asking } from "./AcquireAttempt.ts"
import type { AcquireRequest } from "./AcquireRequest.ts"
import { closed, errorOf, full, unavailable } from "./CallErrors.ts"
import type { Engine } from "./Dispatcher.ts"
import type { HeldLock } from "./HeldLock.ts"
import type { OwnedClaim } from "./OwnedClaim.ts"
import type { Sessions } from "./SessionPool.ts"

export interface Listener {
  readonly granted: (lock: HeldLock) => void
  readonly rejected: (refusal: AcquireError) => void
}

export interface Ground {
  readonly engine: Engine
  readonly sessions: Sessions
  /** How long an acquire that does not wait is tried. */
  readonly answerMillis: number
}

export class Acquisition {
  readonly request: AcquireRequest
  readonly deadline: number
  readonly since: number
  readonly #ground: Ground
  readonly #listener: Listener
  #asking: Asking | null = null
  #isOver = false

  constructor(ground: Ground, request: AcquireRequest, listener: Listener) {
    this.#ground = ground
    this.request = request
    this.#listener = listener
    this.since = ground.engine.now
    this.deadline = this.since + (request.waitMillis ?? ground.answerMillis)
    if (ground.engine.isFull) this.#refuse(full())
    else this.begin()
  }

  /** Stops the acquire. Does nothing if it is decided already. */
  cancel(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#asking?.leave(this)
  }

  begin(): void {
    const { sessions } = this.#ground
    const { name, owner, waitMillis } = this.request
    if (sessions.isClosed) return this.#refuse(closed())
    const session = sessions.of(this.request)
    const claim = owner === null ? null : session.claims.of(name, owner)
    if (claim?.isWaiting === true && waitMillis === null && !claim.isHeld) return this.#look(claim)
    this.#asking = claim?.questionFor(this.request) ?? new Asking(session, this.request, claim)
    return this.#asking.join(this)
  }

  // If an owner that waits sent an acquire without a wait, the cluster would remove it from the queue. So the client
  // reads the lock instead.
  #look(claim: OwnedClaim): void {
    const { name: lock } = this.request
    this.#asking = null
    this.#ground.engine.submit({
      session: null,
      operation: (id) => ({ _tag: "Look", id, lock }),
      deadline: this.deadline,
      waits: false,
      settle: (settled) => {
        if (this.#isOver) return undefined
        if (claim.isHeld) return this.begin()
        if (settled._tag === "Seen") return this.#refuse(new LockHeld(settled.lock))
        return this.timedOut(settled._tag === "Failed" || settled._tag === "TimedOut" ? settled.problem : null)
      }
    })
  }

  granted(lock: HeldLock): void {
    if (lock.loss !== null) {
      // Too little of its hold was left to be useful.
      lock.release(() => {})
      return this.missed()
    }
    this.#isOver = true
    return this.#listener.granted(lock)
  }

  /** The grant ended before its answer arrived, by its maxHold or by a release. The session may still live. */
  missed(): void {
    if (!this.#isPastDeadline) return this.begin()
    return this.timedOut(this.request.waitMillis === null ? null : new WaitTimeout({}))
  }

  /** `isOwn` is false if the refusal may be older than this acquire. */
  failed(problem: Problem, isOwn = true): void {
    const { sessions } = this.#ground
    if (sessions.isClosed) return this.#refuse(closed())
    const isPassing = problem._tag === "SessionExpired" || problem._tag === "RequestStale" ||
      problem._tag === "WaitTimeout"
    if ((isPassing || !isOwn) && !this.#isPastDeadline) return this.begin()
    if (problem._tag === "LockHeld" && sessions.endings.await(() => this.#askAnew(problem))) return undefined
    // An acquire with a bounded wait fails with `WaitTimeout` in both cases.
    const isBounded = problem._tag === "Deadlock" && this.request.waitMillis !== Infinity
    return this.#refuse(isBounded ? new WaitTimeout({ circle: problem.circle }) : problem)
  }

  // The lock may have been held by an older session of this client, which has ended by now.
  #askAnew(problem: Problem): void {
    if (this.#isOver) return undefined
    return this.#isPastDeadline ? this.#refuse(problem) : this.begin()
  }

  get #isPastDeadline(): boolean {
    return this.#ground.engine.now >= this.deadline - 1
  }

  /** Its time is over. Without a problem no node has said why. */
  timedOut(problem: Problem | null): void {
    const { engine, sessions } = this.#ground
    if (problem !== null) return this.#refuse(problem)
    return this.#refuse(sessions.isClosed ? closed() : unavailable(this.request.name, engine.tried))
  }

  #refuse(refusal: Problem | Unavailable): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#listener.rejected(errorOf(this.request, refusal))
  }
}
