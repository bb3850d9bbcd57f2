/**
 * Shortens the handover of etcd's mutex and election recipes.
 *
 * A waiter reads its predecessor, watches that key, and reads again. If the first read is answered only after the
 * predecessors have left, the watch and the second read are unnecessary. The later response comes from this node's
 * state. It is linearizable, because that state is newer than a linearizable read of the same call.
 */
import { Effect, Option } from "effect"
import { type Client, queryLocal } from "./Backend.ts"
import type { OnPredecessorRead } from "./Kv.ts"
import type { WatchContext } from "./Watch.ts"

/** A waiter that is not granted within this time gains little, and a program that only reads must not wait long. */
export const holdMillisMax = 250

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
  const timeout = Math.min(holdMillisMax, client.timeoutMillis / 4)
  return Effect.map(Effect.timeoutOption(granted, timeout), Option.getOrElse(() => first))
}
