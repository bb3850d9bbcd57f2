/**
 * The replicated clock never runs faster than the fastest monotonic clock, because a leader advances it in short steps.
 * Rounding down can put two timestamps less than one millisecond further apart than real time. Therefore no lease ends
 * early, even by a fraction of a millisecond: a lease of n ms ends only at a timestamp at least n + 1 after that of its
 * last renewal.
 */
import type { Entry } from "../../raft/Entry.ts"
import { fail, type Invariant, type World } from "../World.ts"

export interface ReplicatedClock extends Invariant {
  /** The real time at which a leader created the entry, or undefined if that was not observed. */
  readonly madeAt: (entry: Entry) => number | undefined
}

/**
 * Timestamps have millisecond resolution and the underlying clocks microsecond resolution, so each leader may be ahead
 * by one unit. A harness with a coarser real time passes a larger `roundingMillis`.
 */
export const make = (
  { commandsOf, now, canonical }: World,
  clockSpread: number,
  roundingMillis = 1.01
): ReplicatedClock => {
  const rate = 1 + clockSpread
  const made = new WeakMap<Entry, number>()
  /** The smallest lead of any timestamp over real time at the fastest clock rate. No later timestamp may exceed it. */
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
