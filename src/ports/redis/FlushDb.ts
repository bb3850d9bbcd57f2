/**
 * Implements `FLUSHDB` and `FLUSHALL` under `holdfast dev`, for use in test suites. They force-release the locks of
 * Redis clients one by one. Locks of other clients are unaffected, and fencing tokens are not reset.
 */
import { Effect } from "effect"
import { Guard } from "../../server/access/AuthorizationGuard.ts"
import { CurrentCaller } from "../../server/access/Caller.ts"
import { Locks } from "../../server/locks/Locks.ts"
import type { Client } from "./ClientState.ts"
import type { Rejection } from "./Errors.ts"
import { isRedisSession, toRejection } from "./LockBackend.ts"
import { databasePrefix } from "./TransactionView.ts"

/** Force-releases the Redis clients' locks in one database, or in all databases if `database` is null. */
export type Flush = (client: Client, database: number | null) => Effect.Effect<void, Rejection>

const pageLength = 100

export const makeFlush = Effect.gen(function*() {
  const locks = yield* Locks
  const guard = yield* Guard

  const release = Effect.fnUntraced(function*(name: string) {
    const [holder] = yield* locks.holders(name, "linearizable")
    if (holder === undefined || !isRedisSession(holder.session)) return
    const { session, token } = holder
    const freed = locks.free(name, { token, withinMs: 0, label: "a Redis client", reason: "flush", scope: "lock" })
    yield* Effect.catchTag(freed, "NotHolder", () => Effect.void)
    yield* Effect.ignore(locks.execute({ _tag: "EndSession" }, { session }))
  })

  const flush = Effect.fnUntraced(function*(client: Client, database: number | null) {
    const prefix = databasePrefix(database ?? 0)
    const denied = guard.authorize(client.caller, "free", `${prefix}*`)
    if (denied !== null) return yield* Effect.fail(denied)
    let cursor: string | null = null
    do {
      const options: { readonly cursor?: string } = cursor === null ? {} : { cursor }
      const page = yield* locks.list({ prefix, limit: pageLength, consistency: "linearizable", ...options })
      const names = page.locks.map(({ name }) => name).filter((name) =>
        database !== 0 || !/^db[1-9]\d{0,4}:/.test(name)
      )
      yield* Effect.forEach(names, (name) => release(name), { concurrency: "unbounded", discard: true })
      cursor = page.cursor
    } while (cursor !== null)
    return undefined
  })

  return ((client, database) =>
    Effect.mapError(Effect.provideService(flush(client, database), CurrentCaller, client.caller), toRejection)) as Flush
})
