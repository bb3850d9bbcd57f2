/**
 * Delivers events to all watchers of a node. Delivery happens in rounds, interleaved with request processing.
 *
 * The first event after an idle period starts a round. Later events wait in proportion to the number of watchers that
 * the round has served, so a few watchers get them promptly, and many get them coalesced. Watchers at the same position
 * are served in the same round and share one batch. A round yields to other fibers after every few watchers, and skips
 * any watcher that has not requested its next batch.
 */
import { Clock, Context, Effect } from "effect"
import { compare, type Position } from "../../node/EventLog.ts"
import { forEachInBatches } from "../../time/InBatches.ts"
import * as Timer from "../../time/Timer.ts"
import { makeBatchReader } from "./BatchReader.ts"
import type { Batch } from "./EventBatch.ts"
import { deadlineOf, disconnect, firstBatch, type Log, nextBatch, type Watcher } from "./Watcher.ts"

/** The longest pause between delivery rounds, in milliseconds. With 0, every event is delivered immediately. */
export const PaceMillis = Context.Reference<number>("server/events/PaceMillis", { defaultValue: () => 50 })

const watchersPerBatch = 8

/** Serving a watcher takes about a twentieth of this time. */
const pauseMillisPerWatcher = 1

type OnBatch = (batch: Batch) => void

export class FanOut {
  readonly #log: Log
  readonly #now: () => number
  readonly #paceMillis: number
  /** Schedules the next delivery round. */
  readonly #set: (atMillis: number) => void
  readonly #waiting = new Map<Watcher, OnBatch>()
  #dueAt = Infinity
  /** Events up to this position may be delivered. Later ones wait for the next round. */
  #released: Position
  #releasedAt = -Infinity
  #servedSinceRelease = 0
  #isListening = false
  #isStopping = false

  constructor(log: Log, now: () => number, paceMillis: number, set: (atMillis: number) => void) {
    this.#log = log
    this.#now = now
    this.#paceMillis = paceMillis
    this.#set = set
    this.#released = log.end
  }

  /** Calls `onBatch` once, with the watcher's next batch. Returns a function that cancels the request. */
  request(watcher: Watcher, onBatch: OnBatch): () => void {
    watcher.requestedAt = this.#now()
    this.#waiting.set(watcher, onBatch)
    if (this.#isStopping || this.#log.isSuspended) this.#deliver(watcher, disconnect(watcher, "stopping"))
    else if (watcher.phase === "new") this.#deliver(watcher, firstBatch(watcher))
    else this.#await(watcher)
    return () => void this.#waiting.delete(watcher)
  }

  /** Notifies all watchers that the node is stopping. */
  end(): void {
    this.#isStopping = true
    this.#disconnectAll()
  }

  #disconnectAll(): void {
    for (const watcher of this.#waiting.keys()) this.#deliver(watcher, disconnect(watcher, "stopping"))
  }

  readonly round: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    // Let the node finish processing the batch that produced the events.
    yield* Effect.yieldNow
    this.#dueAt = Infinity
    if (this.#log.isSuspended) return this.#disconnectAll()
    this.#release()
    const read = makeBatchReader(this.#log)
    const due = [...this.#waiting.keys()].filter((watcher) => this.#isDue(watcher))
    this.#servedSinceRelease += due.length
    yield* forEachInBatches(
      due,
      { batchSize: watchersPerBatch },
      (watcher) =>
        this.#waiting.has(watcher) && this.#deliver(watcher, nextBatch(watcher, this.#log, read, this.#now()))
    )
    for (const watcher of this.#waiting.keys()) this.#await(watcher)
  })

  #release(): void {
    const now = this.#now()
    if (now < this.#nextReleaseAt) return
    this.#released = this.#log.end
    this.#releasedAt = now
    this.#servedSinceRelease = 0
  }

  get #nextReleaseAt(): number {
    return this.#releasedAt + Math.min(this.#servedSinceRelease * pauseMillisPerWatcher, this.#paceMillis)
  }

  #isDue(watcher: Watcher): boolean {
    return this.#isBehind(watcher) || this.#now() >= deadlineOf(watcher, this.#log)
  }

  #isBehind({ position }: Watcher): boolean {
    return compare(position, this.#released) < 0
  }

  #deliver(watcher: Watcher, batch: Batch | null): boolean {
    const onBatch = this.#waiting.get(watcher)
    if (batch === null || onBatch === undefined) return false
    this.#waiting.delete(watcher)
    onBatch(batch)
    return true
  }

  #await(watcher: Watcher): void {
    this.#scheduleRoundBy(this.#isBehind(watcher) ? this.#now() : deadlineOf(watcher, this.#log))
    if (compare(this.#log.end, this.#released) > 0) this.#scheduleRoundBy(this.#nextReleaseAt)
    if (this.#isListening) return
    this.#isListening = true
    this.#log.listen(() => {
      this.#isListening = false
      this.#scheduleRoundBy(this.#nextReleaseAt)
    })
  }

  #scheduleRoundBy(millis: number): void {
    if (millis < this.#dueAt) this.#set(this.#dueAt = millis)
  }
}

export const makeFanOut = Effect.fnUntraced(function*(log: Log) {
  const clock = yield* Clock.Clock
  const now = () => Timer.monotonicMillis(clock)
  const fanOut: FanOut = new FanOut(log, now, yield* PaceMillis, (atMillis) => timer.set(atMillis))
  const timer = yield* Timer.make(fanOut.round)
  return fanOut
})
