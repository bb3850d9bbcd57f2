/**
 * Keeps expired keys from blocking a rotation. They count toward an account's limit, and a released log entry cannot
 * change its effect, so the issuing node revokes one with a separate entry.
 */
import { Clock, Effect, Predicate } from "effect"
import { idOf, type Key, keysMax } from "../../access/AccessState.ts"

/** This node's clock may be ahead of the leader's, and a recently expired key should still be reported as expired. */
const graceMillis = 86_400_000

const firstExpired = (keys: ReadonlyArray<Key>, now: number): Key | undefined =>
  keys.filter(({ endsAt }) => endsAt !== null && now - endsAt > graceMillis)
    .toSorted((a, b) => a.endsAt! - b.endsAt!)[0]

const isAtLimit = (error: unknown): boolean =>
  Predicate.hasProperty(error, "reason") && error.reason === "too-many-keys"

/** If the limit rejects `issue`, revokes the key that expired first, and retries. */
export const replacingExpiredKey = Effect.fnUntraced(function*<A, E, E2>(
  issue: Effect.Effect<A, E>,
  account: {
    readonly keys: Effect.Effect<ReadonlyArray<Key>, E2>
    readonly revoke: (id: string) => Effect.Effect<void, E2>
  }
) {
  // A concurrent request may take the free slot first.
  for (let attempt = 0;; attempt++) {
    const result = yield* Effect.result(issue)
    if (result._tag === "Success") return result.success
    if (!isAtLimit(result.failure) || attempt === keysMax) return yield* Effect.fail(result.failure)
    const keys = yield* account.keys
    if (keys.length < keysMax) continue
    const expired = firstExpired(keys, yield* Clock.currentTimeMillis)
    if (expired === undefined) return yield* Effect.fail(result.failure)
    yield* account.revoke(idOf(expired))
  }
})
