/**
 * Detects a Redlock client that is configured with several nodes of this cluster. Redlock needs a majority of
 * independent servers, but only one of the nodes will grant it the lock. This is safe, but the client never acquires a
 * lock, and its own error does not explain why.
 */
import { Effect } from "effect"
import { Locks } from "../../server/locks/Locks.ts"

/** The minimum length of a lock value that is assumed to be random. Shorter values may be reused between grants. */
const uniqueValueLengthMin = 16

const rememberedValuesMax = 1_000

export const makeRedlockDetector = Effect.gen(function*() {
  const locks = yield* Locks
  /** Lock values that this node has granted. A retry with such a value is not a Redlock vote on a second node. */
  const grantedHere = new Set<string>()
  let hasWarned = false
  const warn = Effect.suspend(() => {
    if (hasWarned) return Effect.void
    hasWarned = true
    return Effect.logWarning(
      "Redlock is using several nodes of this cluster, so it gets only one vote for each lock: give it one address"
    )
  })
  return {
    granted: (value: string): void => {
      grantedHere.add(value)
      if (grantedHere.size > rememberedValuesMax) grantedHere.delete(grantedHere.values().next().value!)
    },
    /** Called when an acquire fails because the lock is held. Warns if another node granted the same lock value. */
    denied: (name: string, value: string): Effect.Effect<void> =>
      hasWarned || value.length < uniqueValueLengthMin || grantedHere.has(value)
        ? Effect.void
        : locks.get(name, "stale").pipe(
          Effect.flatMap(({ holders }) => holders.some((holder) => holder.value === value) ? warn : Effect.void),
          Effect.ignore
        )
  }
})
