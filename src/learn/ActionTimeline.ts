/**
 * A seed and a script of timed user actions. They determine every state of the simulation, so the page can move
 * forward and backward in time. Checkpoints at regular intervals make rewinding fast.
 */
import { advance, begin, next } from "./Simulation.ts"
import { perform, type UserAction } from "./UserActions.ts"
import type { World } from "./World.ts"

export interface TimedAction {
  /** The time of the action in simulated milliseconds, rounded to tenths so that a permalink is exact. */
  readonly at: number
  readonly action: UserAction
}

const checkpointIntervalMs = 50

const tenths = (time: number): number => Math.round(time * 10) / 10

export class Timeline {
  readonly seed: number
  readonly script: ReadonlyArray<TimedAction>
  /** The cached states at 0, 50, 100 ms and so on. Each state includes the user actions at that instant. */
  readonly #checkpoints: Array<World>
  #latest: World

  constructor(seed: number, script: ReadonlyArray<TimedAction> = [], checkpoints: ReadonlyArray<World> = []) {
    this.seed = seed
    this.script = script.map(({ at, action }) => ({ at: tenths(at), action })).toSorted((left, right) =>
      left.at - right.at
    )
    this.#checkpoints = checkpoints.length > 0 ? [...checkpoints] : [this.#replay(begin(seed), -1, 0)]
    this.#latest = this.#checkpoints.at(-1)!
  }

  /** The state at this time, including all actions up to it. */
  at(time: number): World {
    const slot = Math.floor(time / checkpointIntervalMs)
    while (this.#checkpoints.length <= slot) {
      const before = this.#checkpoints.at(-1)!
      this.#checkpoints.push(this.#advanceTo(before, this.#checkpoints.length * checkpointIntervalMs))
    }
    const checkpoints = this.#checkpoints[slot]!
    // During playback, each requested time is just after the previous one.
    const from = this.#latest.now <= time && this.#latest.now >= checkpoints.now ? this.#latest : checkpoints
    this.#latest = this.#advanceTo(from, time)
    return this.#latest
  }

  /** Adds an action and discards all later ones. */
  do(time: number, action: UserAction): Timeline {
    const at = tenths(time)
    const before = this.script.filter((one) => one.at <= at)
    const checkpoints = this.#checkpoints.slice(0, Math.ceil(at / checkpointIntervalMs))
    return new Timeline(this.seed, [...before, { at, action }], checkpoints)
  }

  /** The time of the next event. */
  after(time: number): number {
    const scheduled = next(this.at(time))?.at ?? time
    const action = this.script.find(({ at }) => at > time)?.at ?? Infinity
    return Math.min(scheduled, action)
  }

  /** The earliest time from `from` at which the state satisfies `predicate`, or `limit` if that comes first. */
  until(from: number, limit: number, predicate: (world: World) => boolean): number {
    let time = from
    while (time < limit && !predicate(this.at(time))) {
      const following = this.after(time)
      time = following > time ? following : limit
    }
    return Math.min(time, limit)
  }

  /** The time of the last event before `time`. */
  before(time: number): number {
    for (let slot = Math.ceil(time / checkpointIntervalMs) - 1; slot >= 0; slot--) {
      const from = slot * checkpointIntervalMs
      let found = -1
      for (let moment = this.after(from); moment < time; moment = this.after(moment)) found = moment
      if (found > from) return found
    }
    return 0
  }

  #advanceTo(world: World, until: number): World {
    return this.#replay(world, world.now, until)
  }

  /** Advances the simulation to `until`, and performs the user actions that are scheduled after `since`. */
  #replay(world: World, since: number, until: number): World {
    let now = world
    for (const { at, action } of this.script) {
      if (at > since && at <= until) now = perform(advance(now, at), action)
    }
    return advance(now, until)
  }
}
