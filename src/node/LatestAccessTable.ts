/**
 * The newest access table that this node knows. A node that cannot apply entries fetches a copy from the leader, so
 * that it rejects revoked keys and still accepts valid ones. The copy is never part of the replicated state.
 */
import { Effect } from "effect"
import type { AccessQuery, AccessQueryResult } from "../access/AccessCommand.ts"
import { AccessTable } from "../access/AccessTable.ts"
import type { RequestFailed } from "./NodeErrors.ts"

export const make = Effect.fnUntraced(function*(
  applied: () => AccessTable,
  queryLeader: (query: AccessQuery) => Effect.Effect<AccessQueryResult, RequestFailed>
) {
  let copy: AccessTable | null = null

  const access = (): AccessTable => {
    if (copy !== null && copy.changes <= applied().changes) copy = null
    return copy ?? applied()
  }
  const fetch = Effect.map(queryLeader({ _tag: "AccessChanges", withState: true }), ({ state }) => {
    if (state !== undefined) copy = new AccessTable(state)
  })
  // The table can be large, so concurrent callers share one fetch.
  const sharedFetch = yield* Effect.cachedWithTTL(fetch, 0)
  const syncAccess = Effect.gen(function*() {
    const { changes } = yield* queryLeader({ _tag: "AccessChanges" })
    if (access().changes < changes) yield* sharedFetch
    return changes
  })
  return { access, syncAccess }
})
