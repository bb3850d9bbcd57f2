/**
 * Waits until this node's access table has caught up with the leader's. All waiting requests share one query to the
 * leader, which is sent at most ten times per second. This keeps requests with invalid keys from flooding the leader.
 */
import { Clock, Deferred, Effect, FiberSet } from "effect"
import { noData } from "../../api/NoData.ts"
import { NoLeader, type Overloaded } from "../../api/Problems.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { TokenVerifier } from "../identity/TokenVerifier.ts"
import { orUnreadable } from "../locks/ErrorMapping.ts"
import { type Caller, tokenOf } from "./Caller.ts"

const queryIntervalMillis = 100
const pollMillis = 10
const pollsMax = 200

/** Waits up to two seconds for a condition on this node's access table. Returns whether the condition holds. */
export const awaitAccess = (condition: () => boolean, pollsLeft = pollsMax): Effect.Effect<boolean> =>
  condition() || pollsLeft === 0
    ? Effect.sync(condition)
    : Effect.flatMap(Effect.sleep(pollMillis), () => awaitAccess(condition, pollsLeft - 1))

/** Waits until this node knows all access changes made so far. Returns false on timeout. */
export const catchUpWithLeader = (node: Pick<RaftNode["Service"], "access" | "syncAccess">) =>
  Effect.flatMap(orUnreadable(node.syncAccess), (changes) => awaitAccess(() => node.access().changes >= changes))

/** Creates an effect that waits for this node to catch up with the leader, and returns false on timeout. */
const makeCatchUp = Effect.gen(function*() {
  const node = yield* RaftNode
  const fork = yield* FiberSet.makeRuntime()
  let next: Deferred.Deferred<boolean, NoLeader | Overloaded> | null = null
  let queriedAt = -queryIntervalMillis

  const now = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

  const query = Effect.fnUntraced(function*(waiting: Deferred.Deferred<boolean, NoLeader | Overloaded>) {
    yield* Effect.sleep(Math.max(0, queriedAt + queryIntervalMillis - (yield* now)))
    queriedAt = yield* now
    // Later callers may have a key that is newer than this query.
    next = null
    yield* Deferred.into(catchUpWithLeader(node), waiting)
  })

  return Effect.suspend(() => {
    if (next !== null) return Deferred.await(next)
    const waiting = next = Deferred.makeUnsafe<boolean, NoLeader | Overloaded>()
    // The fiber may reset `next` before `fork` returns.
    fork(query(waiting))
    return Deferred.await(waiting)
  })
})

/**
 * Delays callers until this node's access table is recent enough to authorize them.
 *
 * A lagging node may not know that authentication is enabled. Unauthenticated callers therefore wait until the node has
 * caught up with the leader at least once. A node without a cluster key skips this wait and relies on its stored state.
 */
export const makeAccessSync = Effect.fnUntraced(function*(hasKey: boolean) {
  const { access, status } = yield* RaftNode
  const catchUp = yield* makeCatchUp
  const verifier = yield* TokenVerifier
  let isCurrent = !hasKey
  // The first log entry records whether the cluster was bootstrapped with authentication.
  const catchUpOnce = Effect.zipWith(catchUp, status, (hasCaughtUp, { lastApplied }) => {
    isCurrent ||= hasCaughtUp && lastApplied > 0
    return isCurrent
  })
  const isBehind = Effect.fail(new NoLeader({ detail: "This node is still behind its cluster." }))
  const orBehind = (hasCaughtUp: boolean) => hasCaughtUp ? Effect.void : isBehind
  const syncForKey = (key: string | null): Effect.Effect<void, NoLeader | Overloaded> => {
    if (key === null ? isCurrent : access().holderOf(key) !== undefined) return Effect.void
    return Effect.flatMap(key === null ? catchUpOnce : catchUp, orBehind)
  }
  const syncFor = (caller: Caller): Effect.Effect<void, NoLeader | Overloaded> => {
    if (caller.isOperator) return Effect.void
    if (caller.token === undefined) return syncForKey(caller.key)
    return Effect.flatMap(
      caller.token.verify(verifier, access, Effect.flatMap(catchUp, orBehind)),
      () => tokenOf(caller) === undefined ? syncForKey(null) : Effect.void
    )
  }
  // The full diagnosis names the peers, and the caller is not authenticated.
  const explain = (error: NoLeader) =>
    Effect.flatMap(status, ({ lastLogIndex }) => lastLogIndex === 0 ? new NoLeader({ detail: noData }) : error)
  return {
    isCurrent: () => isCurrent,
    syncFor: (caller: Caller) => {
      const sync = syncFor(caller)
      return sync === Effect.void ? sync : Effect.catchTag(sync, "NoLeader", explain)
    }
  }
})
