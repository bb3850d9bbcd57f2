/**
 * The errors and warnings that the client reports when a call fails.
 */
import { Cause } from "effect"
import { forLock } from "../../access/PermissionHints.ts"
import {
  Deadlock,
  Forbidden,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NodeTooOld,
  OutcomeUnknown,
  Overloaded,
  WaitTimeout
} from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import { type AcquireError, CompletionUnconfirmed, Unavailable } from "../ClientErrors.ts"
import { deadlockMessage, heldMessage, modeConflictMessage, reentrantHint } from "../LockErrorMessages.ts"
import type { AcquireRequest } from "./AcquireRequestParams.ts"
import type { GrantId } from "./Handle.ts"

/** Converts a node's rejection of an acquire into a client error whose message uses the client's option names. */
export const errorOf = (
  { atLeastMillis = 0, enclosingLocks, name: lock, params, ttlMillis = 0 }:
    & Partial<AcquireRequest>
    & Pick<AcquireRequest, "name" | "params">,
  problem: Problem | Unavailable
): AcquireError => {
  const deadlockOf = (circle: Deadlock["circle"]) => {
    const isOwnLock = (params.permits ?? params.runKey) === undefined &&
      enclosingLocks?.().some(({ name }) => name === lock) === true
    return { circle, detail: deadlockMessage(lock, circle) + (isOwnLock ? reentrantHint : "") }
  }
  switch (problem._tag) {
    case "LockHeld":
      return new LockHeld({ ...problem, detail: heldMessage(lock, problem) })
    case "ModeConflict":
      return new ModeConflict({ ...problem, detail: modeConflictMessage(lock, problem, params) })
    case "Deadlock":
      return new Deadlock(deadlockOf(problem.circle))
    case "WaitTimeout":
      if (problem.circle !== undefined) return new WaitTimeout(deadlockOf(problem.circle))
      return new WaitTimeout({
        detail: `${JSON.stringify(lock)} was not granted within \`wait\`, and this acquire has left the queue`
      })
    case "NotHolder":
    case "RequestStale":
      return new OutcomeUnknown({})
    case "InvalidRequest": {
      const { detail, field } = problem
      // The client has validated the key, so the node does not know the field.
      if (field === "runKey") return runKeysUnsupported("the other end")
      // The TTL that the node rejected is the longer of `ttl` and `atLeast`.
      const option = field === "ttlMs" && atLeastMillis > ttlMillis ? "atLeast" : field.replace(/Ms$/, "")
      return new InvalidRequest({ field: option, detail: detail.replace(`\`${field}\``, `\`${option}\``) })
    }
    case "Forbidden":
      return new Forbidden({ detail: forLock(problem.detail, lock) })
    default:
      // Only a request with a run key can get `AlreadyDone`, and its caller turns that into a result.
      return problem as AcquireError
  }
}

export const runKeysUnsupported = (node: string): NodeTooOld =>
  new NodeTooOld({ node, detail: `The node at ${node} runs a release without run keys. Upgrade every node.` })

export const unconfirmedError = ({ name: lock, token }: GrantId, key: string, cause: unknown): CompletionUnconfirmed =>
  new CompletionUnconfirmed({
    lock,
    key,
    token,
    cause,
    message:
      `the work under ${JSON.stringify(lock)} has ended, but the key ${JSON.stringify(key)} is not known to be ` +
      `complete, so another host may repeat it: ${cause instanceof Error ? cause.message : "the work was canceled"}`
  })

export const overloadedError = (): Overloaded =>
  new Overloaded({ detail: "This client has reached a node's limit on pending requests. Nothing was sent." })

export const closedError = (): Unavailable => new Unavailable({ message: "the client has been closed" })

/** Maps each node address that was tried to the reason why the node did not respond. */
type NodeErrors = ReadonlyMap<string, string>

const listNodes = (errors: NodeErrors): string =>
  errors.size === 0 ? "" : ` at ${[...errors].map(([address, why]) => `${address} (${why})`).join(", ")}`

export const unavailableError = (lock: string, errors: NodeErrors): Unavailable =>
  new Unavailable({
    message: `${JSON.stringify(lock)}: no node responded in time${listNodes(errors)}; the request was canceled and ` +
      "holds no lock"
  })

/** The warning for an unreachable cluster. Without it, the application would appear to hang. */
export const unreachableMessage = (errors: NodeErrors): string =>
  `no Holdfast node is reachable${listNodes(errors)}; the client keeps retrying`

export const fallbackMessage = (address: string, why = "no response to the WebSocket handshake"): string =>
  `the streaming API is not available at ${address} (${why}); the client uses plain HTTP`

export const twoClustersPrefix = "the addresses reach different clusters"

export const twoClustersMessage = (clusterIds: ReadonlyArray<readonly [address: string, clusterId: string]>): string =>
  `${twoClustersPrefix}, which grant the same lock independently: ` +
  [...new Set(clusterIds.map(([address, clusterId]) => `${address} is in cluster ${clusterId}`))].join(", and ")

/** The warning for an unconfirmed minimum hold. The lock may be released early, so another client may redo the work. */
export const notKeptMessage = (lock: string): string =>
  `the work under ${JSON.stringify(lock)} has finished, but the cluster did not confirm the minimum hold, so the ` +
  "lock may be released early"

export const rejectedMessage = ({ message }: Problem): string =>
  `a renewal, release or withdrawal keeps being rejected, and the client keeps retrying: ${message}`

export const failedAfterLossMessage = (lock: string, error: unknown): string =>
  `the work under ${JSON.stringify(lock)} failed after the lock was lost: ${Cause.pretty(Cause.fail(error))}`
