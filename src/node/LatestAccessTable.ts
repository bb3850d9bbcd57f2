/**
 * The newest access table that this node knows. A node that cannot apply entries fetches a copy from the leader, so
 * that it rejects revoked keys and still accepts valid ones. The copy is never part of the replicated state.
 */
import { Effect, Semaphore } from "effect"
import type { AccessQuery, AccessQueryResult } from "../access/AccessCommand.ts"
import { AccessTable } from "../access/AccessTable.ts"
import type { RequestFailed } from "./NodeErrors.ts"

export const make = (
  applied: () => AccessTable,
  queryLeader: (query: AccessQuery) => Effect.Effect<AccessQueryResult, RequestFailed>
) => {
  let copy: AccessTable | null = null
  const fetching = Semaphore.makeUnsafe(1)

  const access = (): AccessTable => {
    if (copy !== null && copy.changes <= applied().changes) copy = null
    return copy ?? applied()
  }
  const fetch = Effect.map(queryLeader({ _tag: "AccessChanges", withState: true }), ({ state }) => {
    if (state !== undefined) copy = new AccessTable(state)
  })
  const syncAccess = Effect.gen(function*() {
    const { changes } = yield* queryLeader({ _tag: "AccessChanges" })
    // The table can be large, so a caller does not fetch it while another fetch is in flight.
    const fetchIfOutdated = Effect.suspend(() => access().changes < changes ? fetch : Effect.void)
    if (access().changes < changes) yield* fetching.withPermits(1)(fetchIfOutdated)
    return changes
  })
  return { access, syncAccess }
}
