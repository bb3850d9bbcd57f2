/**
 * Maps the node's failures and the state machine's rejections to API errors.
 */
import { Effect } from "effect"
import { overloaded } from "../../api/OverloadLimits.ts"
import * as Problems from "../../api/Problems.ts"
import { Forbidden, type NotAllowed } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { LockReply } from "../../lock/LockReply.ts"
import type { RequestFailed } from "../../node/NodeErrors.ts"
import type { RaftNode } from "../../node/RaftNode.ts"

export const orUnavailable = <A, E, R>(
  effect: Effect.Effect<A, E | RequestFailed, R>
): Effect.Effect<A, Exclude<E, RequestFailed> | Problems.Unavailable, R> =>
  Effect.catchTag(
    effect as Effect.Effect<A, RequestFailed, R>,
    "RequestFailed",
    ({ reason }) => Effect.fail(unavailable[reason]())
  ) as never

/** A node can reject many thousands of requests per second, and an error is expensive to construct. */
let overloadedByLoad: Problems.Overloaded | undefined

/** The errors for requests that got no reply from the cluster. */
export const unavailable = {
  "no-leader": () => new Problems.NoLeader({}),
  overloaded: () => overloadedByLoad ??= overloaded("load"),
  "outcome-unknown": () => new Problems.OutcomeUnknown({})
} as const

/** The error for a request that this node did not start because its state is not current. */
export const nodeBehind = () => new Problems.NoLeader({ detail: "This node's state is out of date. Use another node." })

/**
 * Maps the failure of a read to an API error. A read changes nothing, so it never fails with `OutcomeUnknown`, and its
 * messages omit "Nothing was done".
 */
export const orUnreadable = <A, R>(
  effect: Effect.Effect<A, RequestFailed, R>
): Effect.Effect<A, Problems.Unreadable, R> =>
  Effect.mapError(
    effect,
    ({ reason }) =>
      reason === "overloaded"
        ? overloaded("load", "The load exceeds the configured limits.")
        : new Problems.NoLeader({ detail: "The cluster has had no leader for too long, and this read requires one." })
  )

/**
 * Appends this node's diagnosis and advice to a `NoLeader` error. Use only for reads and administration. Lock
 * operations must keep the default `detail`, because released CLIs match on that text.
 */
export const withDiagnosis = <A, E, R>(
  { status }: Pick<RaftNode["Service"], "status">,
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  effect.pipe(Effect.catch((error) =>
    error instanceof Problems.NoLeader
      ? Effect.flatMap(status, ({ waitsFor }) => {
        const why = waitsFor === null ? "" : ` ${waitsFor}`
        return Effect.fail(new Problems.NoLeader({ detail: error.detail + why }) as typeof error)
      })
      : Effect.fail(error)
  ))

export const nodeTooOld = (
  { node, versionUnknown = false }: { readonly node: string; readonly versionUnknown?: boolean }
) =>
  new Problems.NodeTooOld({
    node,
    ...versionUnknown && { versionUnknown },
    detail: versionUnknown
      ? `${node} is not connected and its release is unknown, so it may not support this. ` +
        `Start it, or if it is permanently gone, run: holdfast members remove ${node}. Nothing was done.`
      : `${node} runs a release that does not support this: upgrade it first. Nothing was done.`
  })

const runKeysFull = ({ account }: { readonly account?: string }) =>
  overloaded(
    "run-keys",
    `The completed run keys ${account === undefined ? "" : `of ${account} `}have used up their share of the memory. ` +
      "Delete those of unused locks with: holdfast forget NAME. Nothing was done."
  )

const liveSessionDetails = {
  "for-another-lock": "This session was opened implicitly by an acquire, and is valid only for that lock. It is " +
    "still alive and keeps that lock. Nothing was done.",
  "taken-back": "This session has been revoked and can no longer be renewed. Its remaining locks expire with its TTL."
} as const

/** Returns the API error for a state machine reply, or null if the command succeeded. */
export const problemOf = (reply: LockReply): Problem | NotAllowed | null => {
  switch (reply._tag) {
    case "LockHeld": {
      const { holders, lockDelayLeftMs, queueLength } = reply
      return new Problems.LockHeld({ holders, queueLength, lockDelayLeftMs })
    }
    case "ModeConflict":
      return new Problems.ModeConflict({ mode: reply.mode, permits: reply.permits })
    case "AlreadyDone":
      return new Problems.AlreadyDone(reply.run)
    case "RunKeysFull":
      return runKeysFull(reply)
    case "Deadlock":
      return new Problems.Deadlock({ circle: reply.circle })
    case "NodeTooOld":
      return nodeTooOld(reply)
    case "TokenNeeded":
      return new Problems.InvalidRequest({
        field: "token",
        detail: `The lock has ${reply.holders} holders: \`token\` must identify one of them.`
      })
    case "EndsOthers":
      return new Forbidden({
        detail: "This would also end another lock of the same session, because its client does not support " +
          "revocation notices. This key may not force-release that lock. Nothing was done."
      })
    case "NotHolder":
      return new Problems.NotHolder({})
    case "RequestStale":
      return new Problems.RequestStale({})
    case "SessionExpired":
      return new Problems.SessionExpired(reply.lives === undefined ? {} : { detail: liveSessionDetails[reply.lives] })
    case "TooManyOutcomes":
      return overloaded(
        "session",
        "The session has too many unacknowledged outcomes: send `seqDone`. Nothing was done."
      )
    case "LimitReached": {
      const { account, limit, max } = reply
      const more = `To raise it: holdfast key set-permissions ${account} PERMISSION… --${limit} N`
      return overloaded("account", `${account} has reached its limit of ${limit}: ${max}. ${more}`)
    }
    case "WaitTimedOut":
      return new Problems.WaitTimeout({})
    case "Superseded":
    case "Abandoned":
      return new Problems.OutcomeUnknown({
        detail: "The same session and owner sent this acquire again. The newer request will receive the outcome."
      })
    default:
      return null
  }
}
