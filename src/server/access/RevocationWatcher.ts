/**
 * Rechecks long-running operations: streams, waits and connections. When a key is revoked or expires, permissions
 * change, or authentication is enabled, each operation that is no longer allowed ends within half a second.
 */
import { Clock, Effect, FiberSet } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { Caller, Credential } from "./Caller.ts"
import type { Operation } from "./RequiredPermissions.ts"

interface Watch {
  readonly check: () => NotAllowed | null
  readonly onDenied: (denial: NotAllowed) => void
  readonly caller: Caller
  /** The credential at the last check, and its expiry. A stream can replace the credential of its caller. */
  credential: Credential | undefined
  endsAt: number
  /** The access table's change count at the last check. */
  checkedAt: number
}

const intervalMillis = 400

/**
 * Returns a function that watches the permission of a long-running operation. One fiber rechecks all watched
 * operations, and it stops when none remain. `refresh` updates the access table before each check.
 */
export const makeRevocationWatcher = Effect.fnUntraced(function*(
  access: () => AccessTable,
  check: (caller: Caller, operation: Operation, name?: string) => NotAllowed | null,
  refresh: Effect.Effect<void>
) {
  const run = yield* FiberSet.makeRuntime()
  const clock = yield* Clock.Clock
  const watches = new ShortLivedMap<Watch, true>()
  let isRunning = false
  const checkAll: Effect.Effect<void> = Effect.suspend(() => {
    const { changes } = access()
    const now = clock.currentTimeMillisUnsafe()
    // A cluster without keys denies nothing. There may be very many waiters, and permissions rarely change.
    for (const watch of changes === 0 ? [] : watches.keys()) {
      const { key, token } = watch.caller
      const isUnchanged = watch.checkedAt === changes && watch.credential === (key ?? token)
      if (isUnchanged && now < watch.endsAt && token?.isSigningKeyWithdrawn !== true) continue
      watch.checkedAt = changes
      watch.credential = key ?? token
      watch.endsAt = (key === null ? token?.expiresAt : access().holderOf(key)?.key.endsAt) ?? Infinity
      const denial = watch.check()
      if (denial !== null) watch.onDenied(denial)
    }
    isRunning = watches.size > 0
    return isRunning ? checkLater : Effect.void
  })
  const checkLater = Effect.delay(Effect.andThen(refresh, checkAll), intervalMillis)
  return (
    caller: Caller,
    operation: Operation,
    name: string | undefined,
    onDenied: (denial: NotAllowed) => void
  ): () => void => {
    const watch: Watch = {
      check: () => check(caller, operation, name),
      onDenied: (denial) => {
        if (watches.delete(watch)) onDenied(denial)
      },
      caller,
      credential: undefined,
      endsAt: Infinity,
      checkedAt: -1
    }
    watches.set(watch, true)
    if (!isRunning) run(checkLater)
    isRunning = true
    return () => void watches.delete(watch)
  }
})
