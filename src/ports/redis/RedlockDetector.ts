/**
 * Detects a Redlock client that is configured with several nodes of this cluster. Redlock needs a majority of
 * independent servers, but only one node can grant it the lock. That is safe, but the program never gets a lock, and
 * its own error does not say why.
 */
import { Effect } from "effect"
import { Locks } from "../../server/locks/Locks.ts"

/** Lock libraries draw a random value for each grant. A shorter value may be used for the next grant too. */
const uniqueValueLengthMin = 16

const rememberedValuesMax = 1_000

export const makeRedlockDetector = Effect.gen(function*() {
  const locks = yield* Locks
  /** A client that retries at the node that granted its value is not Redlock collecting votes. */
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
    /** An acquire with this value has failed because the lock is held. */
    denied: (name: string, value: string): Effect.Effect<void> =>
      hasWarned || value.length < uniqueValueLengthMin || grantedHere.has(value)
        ? Effect.void
        : locks.get(name, "stale").pipe(
          Effect.flatMap(({ holders }) => holders.some((holder) => holder.value === value) ? warn : Effect.void),
          Effect.ignore
        )
  }
})
