/**
 * Decides when a call has waited too long for the current node. A node can answer pings and still commit slowly,
 * so only the outcomes of real operations count. A node can also reject what others would accept, so a call's waiting
 * time continues across rejections.
 *
 * The hedge delay doubles with every hedge and decays slowly. If all nodes are slow, a client therefore sends about one
 * hedge in five seconds, whatever its request rate.
 */
import { Effect } from "effect"
import type { Call } from "./PendingCall.ts"

const delayMillisMin = 100
const delayMillisMax = 10_000

/** The delay halves after each such period without a hedge. */
const halfLifeMillis = 5_000

/** A hedged `OpenSession` opens a surplus session, which the client must end, so it is hedged late. */
const openMillisMin = 1_000

/** Silence is normal for a blocking acquire, so the node is tested only after this time. */
const blockingMillisMin = 500

/** With this many outcomes in one tick, calls are waiting behind the client's own requests and not for a slow node. */
const busyOutcomesMin = 50

/** A move resends every outstanding call at about this cost, so a shorter delay does not justify a move. */
const resendMillisPerCall = 0.2

export class OverdueCalls {
  readonly #tickMillis: number
  #delayMillis = delayMillisMin
  /** When the delay was last doubled. */
  #raisedAt = -Infinity
  /** When the node last completed an operation other than a ping. */
  #progressAt = -Infinity
  #outcomesInTick = 0
  #moveCostMillis = 0
  #onOverdue: ((call: Call) => void) | null = null

  constructor(tickMillis: number) {
    this.#tickMillis = tickMillis
  }

  /** Waits for an overdue call that may be sent to another node. Calls are watched only while a fiber waits here. */
  readonly next: Effect.Effect<Call> = Effect.callback((resume) => {
    this.#onOverdue = (call) => {
      this.#onOverdue = null
      resume(Effect.succeed(call))
    }
    return Effect.sync(() => {
      this.#onOverdue = null
    })
  })

  /** Records that the node has completed an operation. */
  progress(now: number): void {
    this.#progressAt = now
    this.#outcomesInTick += 1
  }

  /** Whether the node has completed any operation since this call was sent. */
  hasProgressSince({ sentAt }: Call): boolean {
    return this.#progressAt > sentAt
  }

  /** Doubles the delay, after a hedge or a failed connection. */
  backOff(now: number): void {
    this.#delayMillis = Math.min(delayMillisMax, 2 * this.#delayAt(now))
    this.#raisedAt = now
  }

  /** How long a node may take to respond to this call. */
  delayFor(call: Call, now: number): number {
    const millis = Math.max(this.#delayAt(now), this.#moveCostMillis)
    if (call.isBlocking) return Math.max(millis, blockingMillisMin)
    if (call.opensSession === true) return Math.max(millis, openMillisMin)
    return withinLease(call, millis)
  }

  /** Checks the outstanding calls. Counts ticks and not time, because the client itself may have been paused. */
  tick(outstanding: ReadonlyArray<Call>, now: number): void {
    const isBusy = this.#outcomesInTick >= busyOutcomesMin
    this.#outcomesInTick = 0
    this.#moveCostMillis = Math.min(delayMillisMax, outstanding.length * resendMillisPerCall)
    if (this.#onOverdue === null) return
    let overdue: Call | null = null
    for (const call of outstanding) {
      if (call.hedge === undefined) continue
      if (!isBusy) call.waitedMillis += this.#tickMillis
      if (!this.#isOverdue(call, now)) continue
      if (call.hedge === "renewal" || (call.hedge === "copy" && overdue === null)) overdue = call
      else if (call.hedge === "renew instead" && this.#needsProbe(call)) call.session?.renewEarly()
    }
    if (overdue !== null) this.#onOverdue?.(overdue)
  }

  /** One successful renewal shows that the node works, however often it rejects the acquire afterward. */
  #needsProbe({ rejectedSince, sentAt }: Call): boolean {
    return this.#progressAt <= Math.min(sentAt, rejectedSince)
  }

  #isOverdue(call: Call, now: number): boolean {
    const delay = this.delayFor(call, now)
    if (now - this.#raisedAt < delay) return false
    return call.waitedMillis > delay || (call.hedge === "renewal" && now - call.sentAt > renewalMillisMax(call))
  }

  #delayAt(now: number): number {
    return Math.max(delayMillisMin, this.#delayMillis / 2 ** Math.floor((now - this.#raisedAt) / halfLifeMillis))
  }
}

/** Shortens a delay if the call is a renewal, which must leave time for another attempt before the lease ends. */
export const withinLease = (call: Call, millis: number): number =>
  call.hedge === "renewal" ? Math.min(millis, renewalMillisMax(call)) : millis

const renewalMillisMax = ({ session }: Call): number => (session?.ttlMillis ?? Infinity) / 4
