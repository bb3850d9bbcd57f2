/**
 * Records injected faults and measured pauses. The random test states every time limit in *healthy time*, which
 * excludes both and the recovery from them. A slow machine therefore weakens those checks, but cannot fail them.
 */
import { Effect } from "effect"
import { nowMillis } from "../../../support/Now.ts"

/** The time after a fault in which a client may still be backing off or reconnecting. */
const recoveryMillis = 2_000

/** A probe that takes longer than this is a pause. */
const probeMillisMax = 200

interface Interval {
  readonly from: number
  to: number
  /** When a probe becomes overdue. It counts from then on, because a check may run before the probe has ended. */
  readonly countsAt: number
}

export class Disruptions {
  /** The moving average of the probes' delays. */
  lagMillis = 0
  readonly #intervals = new Set<Interval>()
  readonly #parent: Disruptions | undefined

  /** The disruptions of `parent` count too. */
  constructor(parent?: Disruptions) {
    this.#parent = parent
  }

  add(from: number, to: number, countsAt = -Infinity): Interval {
    const interval = { from, to, countsAt }
    this.#intervals.add(interval)
    return interval
  }

  /** Records a fault that lasts as long as the effect. */
  fault<A, R>(effect: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> {
    return this.#during(effect, 0, (interval, now) => (interval.to = now + recoveryMillis))
  }

  /** Records a pause if the effect is slow. The backlog after a pause is assumed to last as long as the pause. */
  probe<A>(effect: Effect.Effect<A>, expectedMillis = 0): Effect.Effect<A> {
    return this.#during(effect, expectedMillis + probeMillisMax, (interval, now) => {
      const delay = now - interval.from - expectedMillis
      this.lagMillis += (delay - this.lagMillis) / 10
      if (delay > probeMillisMax) interval.to = now + delay
      else this.#intervals.delete(interval)
    })
  }

  healthyMillis(from: number, to: number): number {
    const now = nowMillis()
    const overlapping = [...this.#intervals, ...this.#parent ? this.#parent.#intervals : []]
      .filter((interval) => interval.to > from && interval.from < to && interval.countsAt <= now)
      .toSorted((one, other) => one.from - other.from)
    let [healthy, position] = [0, from]
    for (const interval of overlapping) {
      healthy += Math.max(0, interval.from - position)
      position = Math.max(position, interval.to)
    }
    return healthy + Math.max(0, to - position)
  }

  #during<A, R>(
    effect: Effect.Effect<A, never, R>,
    graceMillis: number,
    end: (interval: Interval, now: number) => unknown
  ) {
    return Effect.suspend(() => {
      const interval = this.add(nowMillis(), Infinity, nowMillis() + graceMillis)
      return Effect.ensuring(effect, Effect.sync(() => end(interval, nowMillis())))
    })
  }
}
