/**
 * Notices Redlock when it is given several nodes of this cluster. It wants a majority of independent servers, and here
 * one lock gives it one vote. That is safe, but such a program never gets a lock, and its own error does not say why.
 */
import { Effect } from "effect"
import { makeComplaints } from "../../node/transport/Complaints.ts"
import { Locks } from "../Locks.ts"

/** Redlock makes a new random value for each lock. Short ones may be the same by chance. */
const randomLengthMin = 16

const grantsMax = 1_000

export const makeVotes = Effect.gen(function*() {
  const locks = yield* Locks
  const complaints = makeComplaints()
  /** The latest values that this node has put on locks: who asks again here is no Redlock. */
  const own = new Set<string>()
  const warning = Effect.logWarning(
    "Redlock asks several nodes of this cluster, where each lock gives it only one vote. Give it the address of one"
  )
  return {
    granted: (value: string): void => {
      own.add(value)
      const [oldest] = own
      if (own.size > grantsMax && oldest !== undefined) own.delete(oldest)
    },
    /** The lock was refused to who asked with this value. */
    refused: (name: string, value: string): Effect.Effect<void> =>
      value.length < randomLengthMin || own.has(value)
        ? Effect.void
        : Effect.ignore(Effect.flatMap(locks.get(name, "stale"), ({ holders }) =>
          holders.some((holder) => holder.value === value)
            ? complaints.about("votes", "", warning)
            : Effect.void))
  }
})
