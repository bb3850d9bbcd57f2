/**
 * Limits the time that a port spends on reading its streams in one iteration of the event loop, so that a burst from
 * many clients delays neither heartbeats nor commits. The remaining requests stay in their sockets.
 *
 * Reading never stops, because a client's renewals can overtake its backlog only in the admission queue.
 */
import { Clock, Effect } from "effect"
import { monotonicMillis } from "../time/Timer.ts"
import { make as makeScheduler, type TakeTurn } from "./FairScheduler.ts"

export const roundMillis = 10

/** The clock is read once for this many requests. Every round has at least as many. */
const requestsPerCheck = 64

/** A connection that sends at most this many requests in a round precedes the others. */
const lightRequestsMax = 16

/** One connection's use of the rounds. */
export interface Pace {
  /** Whether the connection, which may start `share` requests per round, must wait for the next round. */
  readonly mustWait: (share: number) => boolean
  /** Waits for the connection's turn. `count` is the approximate number of requests that it is about to start. */
  readonly wait: (count: number) => Effect.Effect<void>
  readonly charge: (count: number) => void
}

export class Intake {
  static readonly make = Effect.zipWith(
    makeScheduler,
    Clock.Clock,
    (takeTurn, clock) => new Intake(takeTurn, () => monotonicMillis(clock))
  )

  readonly #takeTurn: TakeTurn
  readonly #now: () => number
  readonly #light: Array<() => void> = []
  readonly #heavy: Array<() => void> = []
  #round = 0
  /** The requests started since the clock was read. */
  #unchecked = 0
  #endsAtMillis = Infinity
  #isScheduled = false

  constructor(takeTurn: TakeTurn, now: () => number) {
    this.#now = now
    this.#takeTurn = takeTurn
  }

  /** Returns the pace of a new connection. */
  connect(): Pace {
    let round = 0
    let started = 0
    const used = () => round === this.#round ? started : 0
    return {
      mustWait: (share) => used() >= share || !this.#hasTime(),
      wait: (count) =>
        Effect.callback((resume) => {
          const waiting = used() + count <= lightRequestsMax ? this.#light : this.#heavy
          waiting.push(() => resume(Effect.void))
          this.#schedule()
        }),
      charge: (count) => {
        started = used() + count
        round = this.#round
        this.#unchecked += count
      }
    }
  }

  #hasTime(): boolean {
    if (this.#unchecked < requestsPerCheck) return true
    const now = this.#now()
    if (now >= this.#endsAtMillis) return false
    this.#unchecked = 0
    this.#endsAtMillis = Math.min(this.#endsAtMillis, now + roundMillis)
    this.#schedule()
    return true
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#takeTurn(() => this.#startRound())
  }

  #startRound(): void {
    this.#isScheduled = false
    this.#round += 1
    this.#unchecked = 0
    this.#endsAtMillis = Infinity
    // A connection that waits again belongs to the next round.
    let [light, heavy] = [this.#light.length, this.#heavy.length]
    while (light-- > 0 && this.#hasTime()) this.#light.shift()!()
    // At least one heavy connection resumes, so that none starves.
    while (heavy-- > 0) {
      this.#heavy.shift()!()
      if (!this.#hasTime()) break
    }
    if (this.#light.length + this.#heavy.length > 0) this.#schedule()
  }
}
