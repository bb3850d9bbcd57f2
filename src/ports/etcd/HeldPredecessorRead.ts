/**
 * Shortens the handover of etcd's mutex and election recipes.
 *
 * A waiter reads its predecessor, watches that key, and reads again. If the first read is answered only after the
 * predecessors have left, the watch and the second read are unnecessary. The later response comes from this node's
 * state. It is linearizable, because that state is newer than a linearizable read of the same call.
 */
import { Effect } from "effect"
import type { LockName } from "../../lock/Identifiers.ts"
import type { KeyGet } from "../../lock/keys/EtcdTxnSchemas.ts"
import { type Client, queryLocal } from "./Backend.ts"
import { queueLockOf } from "./KeyRanges.ts"
import type { OnPredecessorRead } from "./Kv.ts"
import type { WatchContext } from "./Watch.ts"

/** A read is held only while the lock has a new holder after each such interval. A slower queue would gain little. */
export const progressMillis = 250

export const holdMillisMax = 5_000

/**
 * `query` reads the predecessor and then the waiter's own key, and `first` is its linearizable result. Returns a later
 * result without a predecessor, or `first` if there is none in time.
 */
export const holdUntilFirst = (context: WatchContext, client: Client): OnPredecessorRead => (query, first) => {
  const [predecessor, own] = first.results.map(({ kvs }) => kvs[0])
  if (predecessor === undefined || own === undefined || own.token !== undefined) return Effect.succeed(first)
  const readLocal = queryLocal(context, {
    _tag: "KeyRead",
    txn: { ...query, ...context.node.sessionAccount(client.caller) }
  })
  const granted = context.hub.recheckOnChange(
    own.key,
    Effect.map(readLocal, ({ outcome }) => {
      if (outcome._tag !== "Done") return first
      // An older state may lack the keys only because this node is behind.
      return outcome.revision > first.revision && outcome.results[0]!.kvs.length === 0 ? outcome : undefined
    })
  )
  const lock = queueLockOf((query.success[0] as KeyGet).range) as LockName
  const stalled = awaitStall(context, lock, Math.min(holdMillisMax, client.timeoutMillis / 4))
  return Effect.raceFirst(granted, Effect.as(stalled, first))
}

/** Waits until the lock has kept its holder for an interval, or for at most `millisMax`. */
const awaitStall = Effect.fnUntraced(function*(context: WatchContext, lock: LockName, millisMax: number) {
  const readToken = Effect.map(
    queryLocal(context, { _tag: "Keys", locks: [lock] }),
    ({ keys }) => keys[0]!.holder?.token
  )
  for (let left = millisMax; left > 0; left -= progressMillis) {
    const before = yield* readToken
    yield* Effect.sleep(Math.min(left, progressMillis))
    if ((yield* readToken) === before) return
  }
})
