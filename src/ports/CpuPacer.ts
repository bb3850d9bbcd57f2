/**
 * Divides the work of a port into time slices, so that its clients together cannot delay heartbeats. Work is counted in
 * CPU steps, each about a fifth of a microsecond.
 */
import { Clock, Effect } from "effect"
import * as FairScheduler from "../limiters/FairScheduler.ts"
import { type Flow, lateReadMillis } from "../node/admission/Flow.ts"
import { monotonicMillis } from "../time/Timer.ts"

/** The cost of parsing and answering a small request. */
export const requestSteps = 200

/** The cost of parsing input in the worst case, in which every byte or two is a line or a field. */
export const parseSteps = (bytes: number): number => bytes / 4

/** The CPU steps in a time slice. Once they are used up, all clients of the port wait for the next event-loop turn. */
const sliceSteps = 50_000

/**
 * On a slow or busy machine, a slice ends sooner, after this time. The clock is read a few times per slice, which
 * guarantees a minimum of work: if reading fell behind admission, a backlog would wait in the sockets, where
 * renewals have no priority.
 */
export const sliceMillis = 10
const stepsPerClockRead = sliceSteps / 16

type Waiters = Array<() => void>

/** Work that waits for a time slice resumes in the FIFO order of its lane. `bulk` yields to `normal`. */
type Lane = "normal" | "bulk"

export class Pacer {
  static readonly make = () =>
    Effect.zipWith(
      FairScheduler.make,
      Clock.Clock,
      (takeTurn, clock) => new Pacer(takeTurn, () => monotonicMillis(clock))
    )

  readonly now: () => number
  readonly #takeTurn: FairScheduler.TakeTurn
  readonly #waiting: Record<Lane, Waiters> = { normal: [], bulk: [] }
  #slice = 0
  #spent = 0
  #spentAtClockRead = 0
  #endsAtMillis = Infinity
  #isScheduled = false

  constructor(takeTurn: FairScheduler.TakeTurn, now = () => 0) {
    this.#takeTurn = takeTurn
    this.now = now
  }

  /** The number of the current time slice. */
  get slice(): number {
    return this.#slice
  }

  get isExhausted(): boolean {
    return this.#spent >= sliceSteps
  }

  /** Waits until the current time slice has CPU budget left. */
  readonly admit: Effect.Effect<void> = Effect.suspend(() => this.isExhausted ? this.nextSlice("normal") : Effect.void)

  /** Like `admit`, but with a lower priority. Each time slice resumes at least one such waiter, so none can starve. */
  readonly admitBulk: Effect.Effect<void> = Effect.suspend(() =>
    this.isExhausted ? this.nextSlice("bulk") : Effect.void
  )

  nextSlice(lane: Lane): Effect.Effect<void> {
    return Effect.callback((resume) => this.enqueue(lane, () => resume(Effect.void)))
  }

  /** Calls `resume` in a later time slice. */
  enqueue(lane: Lane, resume: () => void): void {
    this.#waiting[lane].push(resume)
    this.#schedule()
  }

  charge(steps: number): void {
    this.#spent += steps
    if (this.#spent >= this.#spentAtClockRead + stepsPerClockRead) this.readClock()
  }

  /** Ends the time slice if its time is over. That time counts from the first call. */
  readClock(): void {
    const now = this.now()
    this.#spentAtClockRead = this.#spent
    this.#endsAtMillis = Math.min(this.#endsAtMillis, now + sliceMillis)
    if (now >= this.#endsAtMillis) this.#spent += sliceSteps
  }

  #schedule(): void {
    const { bulk, normal } = this.#waiting
    if (this.#isScheduled || normal.length + bulk.length === 0) return
    this.#isScheduled = true
    this.#takeTurn(() => {
      this.#slice += 1
      this.#spent = this.#spentAtClockRead = 0
      this.#endsAtMillis = Infinity
      this.#resumeWaiters()
      this.#isScheduled = false
      this.#schedule()
    })
  }

  #resumeWaiters(): void {
    const { bulk, normal } = this.#waiting
    // Work that waits again belongs to the next slice.
    const [normalCount, bulkCount] = [normal.length, bulk.length]
    for (let at = 0; at < normalCount && !this.isExhausted; at++) normal.shift()!()
    for (let at = 0; at < bulkCount && (at === 0 || !this.isExhausted); at++) bulk.shift()!()
  }
}

/** The cost of starting a request of a stream, whose messages carry many. */
const streamRequestSteps = 50

/** A stream that starts more requests in one slice counts as bulk work. */
const lightRequestsMax = 4

/**
 * One stream's use of the time slices. Reading slows down but never stops, because the renewals of a client can
 * overtake its backlog only in the admission queue.
 */
export class StreamPace {
  readonly #pacer: Pacer
  readonly #flow: Flow
  #slice = 0
  #started = 0

  constructor(pacer: Pacer, flow: Flow) {
    this.#pacer = pacer
    this.#flow = flow
  }

  /** Whether the stream, which may start `share` requests per slice, must wait for the next slice. */
  mustWait(share: number): boolean {
    return this.#pacer.isExhausted || this.#startedInSlice >= share
  }

  /** `count` is the approximate number of requests that the stream is about to start. */
  wait(count: number): Effect.Effect<void> {
    const [flow, pacer, since] = [this.#flow, this.#pacer, this.#pacer.now()]
    const lane = this.#startedInSlice + count > lightRequestsMax ? "bulk" : "normal"
    return Effect.map(pacer.nextSlice(lane), () => {
      const now = pacer.now()
      if (now - since >= lateReadMillis) flow.readLateAtMillis = now
    })
  }

  charge(count: number): void {
    this.#started = this.#startedInSlice + count
    this.#slice = this.#pacer.slice
    this.#pacer.charge(count * streamRequestSteps)
  }

  get #startedInSlice(): number {
    return this.#slice === this.#pacer.slice ? this.#started : 0
  }
}
