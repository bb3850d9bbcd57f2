/**
 * Keeps a node from authorizing requests with an access table that is out of date.
 *
 * While the node's state is current, its table needs no confirmation. Otherwise, requests wait for a query to the
 * leader, and never for a local apply. One prompt response is also required after each interruption, because the
 * heartbeats that make the state seem current again may have been buffered during a pause.
 *
 * A late probe alone delays no renewal. A second round trip over a slow link could cost a holder its lock.
 */
import { Clock, Effect, FiberSet } from "effect"
import { overloaded } from "../../api/OverloadLimits.ts"
import { NoLeader, type Unreadable } from "../../api/Problems.ts"
import { currentAgeMillisMax } from "../../node/Freshness.ts"
import type { RequestFailed } from "../../node/NodeErrors.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { monotonicMillis } from "../../time/Timer.ts"

/** `outdated` means that the leader has a newer table than the copy that this node has fetched. */
export type Confirmation = "confirmed" | "outdated" | Unreadable

export interface AccessConfirmation {
  readonly isConfirmed: () => boolean
  /** Whether the table is confirmed, apart from any delay on the link from the leader. */
  readonly isFollowing: () => boolean
  /**
   * Queries the leader. Callbacks run in the order of the calls, so that the operations of a client keep theirs. Only a
   * request that `keepsLease` may overtake others.
   */
  readonly confirm: (callback: (result: Confirmation) => void, keepsLease?: boolean) => void
}

/** Requests share a query that was sent this recently. */
const sharingMillis = 100

/** The maximum number of requests that wait for a confirmation. As many places again are reserved for renewals. */
export const waitingMax = 20_000

interface Round {
  readonly sentAtMillis: number
  readonly callbacks: Array<(result: Confirmation) => void>
}

export const makeAccessConfirmation = Effect.gen(function*() {
  const { access, freshness, syncAccess } = yield* RaftNode
  const clock = yield* Clock.Clock
  const fork = yield* FiberSet.makeRuntime()
  const now = () => monotonicMillis(clock)
  const rounds: Array<Round> = []
  let waiting = 0
  /** When the latest query that confirmed the table promptly was sent. */
  let confirmedAt = -Infinity
  /** Like `confirmedAt`, but a slow or failed query does not reset it. */
  let promptAt = -Infinity
  const isFollowing = () => promptAt >= (freshness.followingSince ?? Infinity)

  const finish = (round: Round, result: Confirmation): void => {
    if (!rounds.includes(round)) return
    const isPrompt = result === "confirmed" && now() - round.sentAtMillis < currentAgeMillisMax
    confirmedAt = isPrompt ? round.sentAtMillis : -Infinity
    if (isPrompt) promptAt = confirmedAt
    // A result applies to all earlier rounds. A prompt confirmation is recent enough for the later rounds too.
    const finished = rounds.splice(0, isPrompt ? rounds.length : rounds.indexOf(round) + 1)
    for (const { callbacks } of finished) {
      waiting -= callbacks.length
      for (const callback of callbacks) callback(result)
    }
  }
  const query = Effect.match(syncAccess, {
    onFailure: problemOf,
    onSuccess: (changes): Confirmation => access().changes < changes ? "outdated" : "confirmed"
  })
  return {
    isConfirmed: () =>
      waiting === 0 &&
      (confirmedAt >= (freshness.currentSince ?? Infinity) || now() - confirmedAt < currentAgeMillisMax),
    isFollowing,
    confirm: (callback, keepsLease = false) => {
      if (keepsLease && isFollowing()) return callback("confirmed")
      if (waiting >= (keepsLease ? 2 * waitingMax : waitingMax)) return callback(overloaded("load"))
      waiting += 1
      const last = rounds.at(-1)
      if (last !== undefined && now() - last.sentAtMillis < sharingMillis) return void last.callbacks.push(callback)
      const round = { sentAtMillis: now(), callbacks: [callback] }
      rounds.push(round)
      fork(Effect.map(query, (result) => finish(round, result)))
    }
  } satisfies AccessConfirmation
})

/** The waiting requests were never sent, so their outcome is known even if that of the query is not. */
const problemOf = ({ reason }: RequestFailed): Unreadable =>
  reason === "overloaded" ? overloaded("load") : new NoLeader({})
