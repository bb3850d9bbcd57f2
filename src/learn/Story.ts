/**
 * A seed and a script of timed user actions. They determine every state of the simulation, so the page can move
 * forward and backward in time. Checkpoints at regular intervals make rewinding fast.
 */
import { type Deed, perform } from "./Deeds.ts"
import { advance, begin, next } from "./Run.ts"
import type { World } from "./World.ts"

export interface Done {
  /** In simulated milliseconds, rounded to tenths so that a permalink is exact. */
  readonly at: number
  readonly deed: Deed
}

const keptEveryMillis = 50

const tenths = (time: number): number => Math.round(time * 10) / 10

export class Story {
  readonly seed: number
  readonly done: ReadonlyArray<Done>
  /** The states at 0, 50, 100 ms and so on, as far as computed. Each includes the actions at that instant. */
  readonly #kept: Array<World>
  #latest: World

  constructor(seed: number, done: ReadonlyArray<Done> = [], kept: ReadonlyArray<World> = []) {
    this.seed = seed
    this.done = done.map(({ at, deed }) => ({ at: tenths(at), deed })).toSorted((left, right) => left.at - right.at)
    this.#kept = kept.length > 0 ? [...kept] : [this.#after(begin(seed), -1, 0)]
    this.#latest = this.#kept.at(-1)!
  }

  /** The state at this time, including all actions up to it. */
  at(time: number): World {
    const place = Math.floor(time / keptEveryMillis)
    while (this.#kept.length <= place) {
      const before = this.#kept.at(-1)!
      this.#kept.push(this.#go(before, this.#kept.length * keptEveryMillis))
    }
    const kept = this.#kept[place]!
    // During playback, each requested time is just after the previous one.
    const from = this.#latest.now <= time && this.#latest.now >= kept.now ? this.#latest : kept
    this.#latest = this.#go(from, time)
    return this.#latest
  }

  /** Adds an action and discards all later ones. */
  do(time: number, deed: Deed): Story {
    const at = tenths(time)
    const before = this.done.filter((one) => one.at <= at)
    const kept = this.#kept.slice(0, Math.ceil(at / keptEveryMillis))
    return new Story(this.seed, [...before, { at, deed }], kept)
  }

  /** The time of the next event. */
  after(time: number): number {
    const due = next(this.at(time))?.at ?? time
    const deed = this.done.find(({ at }) => at > time)?.at ?? Infinity
    return Math.min(due, deed)
  }

  /** The time of the last event before `time`. */
  before(time: number): number {
    for (let place = Math.ceil(time / keptEveryMillis) - 1; place >= 0; place--) {
      const from = place * keptEveryMillis
      let found = -1
      for (let moment = this.after(from); moment < time; moment = this.after(moment)) found = moment
      if (found > from) return found
    }
    return 0
  }

  #go(world: World, until: number): World {
    return this.#after(world, world.now, until)
  }

  /** Advances a state that already includes all actions up to `since`. */
  #after(world: World, since: number, until: number): World {
    let now = world
    for (const { at, deed } of this.done) {
      if (at > since && at <= until) now = perform(advance(now, at), deed)
    }
    return advance(now, until)
  }
}
