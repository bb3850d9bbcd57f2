/**
 * Checks that the replicated clock never runs faster than the fastest node clock. This holds because a leader advances
 * it in short steps. Rounding can add just under 1 ms to the difference between two timestamps, but a lease of n ms
 * ends only when the timestamp has advanced by n + 1. A lease therefore never ends early.
 */
import type { Entry } from "../../raft/Entry.ts"
import { fail, type Invariant, type World } from "../World.ts"

export interface ReplicatedClock extends Invariant {
  /** The real time at which a leader created the entry, or undefined if that was not observed. */
  readonly madeAt: (entry: Entry) => number | undefined
}

/**
 * Creates the invariant. `roundingMillis` is the tolerance for rounding: timestamps have millisecond resolution and
 * node clocks microsecond resolution, so each leader may be ahead by one unit. A simulation with a coarser clock passes
 * a larger value.
 */
export const make = (
  { commandsOf, now, canonical }: World,
  clockSpread: number,
  roundingMillis = 1.01
): ReplicatedClock => {
  const rate = 1 + clockSpread
  const made = new WeakMap<Entry, number>()
  /** The minimum so far of (timestamp - time on the fastest clock). Later entries must not exceed this offset. */
  let ahead = Infinity
  return {
    name: "the replicated clock",
    madeAt: (entry) => made.get(canonical(entry)),
    turned: ({ actions, after }) => {
      if (after.role._tag !== "Leader") return
      for (const action of actions) {
        if (action._tag !== "PersistEntries") continue
        for (const entry of action.entries.map(canonical)) if (!made.has(entry)) made.set(entry, now())
      }
    },
    committed: (entry, node) => {
      const known = made.get(entry)
      if (known === undefined) return
      const current = entry.time - rate * known
      if (current > ahead + roundingMillis) {
        fail(`${node.id} commits ${entry.index} with a timestamp that is ${Math.ceil(current - ahead)} ms ahead`)
      }
      // Raft's own entries repeat the previous, older timestamp. No lease starts from them.
      if (commandsOf(entry).length > 0) ahead = Math.min(ahead, current)
    }
  }
}
