/**
 * Errors that the client raises itself, as opposed to the error responses that nodes return.
 */
import { Predicate, Schema } from "effect"
import { RpcClientError } from "effect/rpc"
import { matchInstanceofByName } from "../api/ErrorInstanceOf.ts"
import { noData } from "../api/NoData.ts"
import { Forbidden, InvalidRequest, type NotAllowed, Unauthenticated } from "../api/Problems.ts"
import type { Problem } from "../api/rpc/StreamProtocol.ts"
import { ProtocolMismatch } from "../api/rpc/Wire.ts"
import { Diagnosis } from "./LossDiagnosis.ts"

/** The error for a single node that did not respond. */
export class NoAnswer extends Schema.TaggedError<NoAnswer>()("NoAnswer", {
  address: Schema.String,
  why: Schema.String,
  /** Set if the node responded by denying access to this caller. */
  refusal: Schema.optionalKey(Schema.Union([Unauthenticated, Forbidden]))
}) {}

/**
 * None of the nodes is reachable. Nothing was changed.
 *
 * @example
 * ```ts
 * import { createClient, NoNodeAnswers } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * try {
 *   for await (const { event } of client.watch("report", { signal: AbortSignal.timeout(100) })) console.log(event)
 * } catch (error) {
 *   if (error instanceof NoNodeAnswers) console.log(error.message)
 * }
 * ```
 */
export class NoNodeAnswers extends Schema.TaggedError<NoNodeAnswers>()("NoNodeAnswers", {
  message: Schema.String
}) {}

/** The error for a 4xx response that is not one of Holdfast's. The request may have taken effect nevertheless. */
export const proxyRejection = (status: number): InvalidRequest =>
  new InvalidRequest({ field: "request", detail: `The server rejected the request with status ${status}.` })

export const isProxyRejection = (problem: Problem): boolean =>
  problem._tag === "InvalidRequest" && problem.field === "request"

/** Combines the failures of all nodes into one error. A denial of access takes precedence. */
export const unreachableError = (nodes: ReadonlyArray<NoAnswer>): NoNodeAnswers | NotAllowed => {
  const list = nodes.map(({ address, why }) => `${address} (${why})`).join(", ")
  const isWaiting = nodes.some(({ why }) => why === noData)
  return nodes.find(({ refusal }) => refusal !== undefined)?.refusal ??
    new NoNodeAnswers({ message: isWaiting ? `the cluster has no data at ${list}` : `no node is reachable at ${list}` })
}

/**
 * The reason why a lock is no longer held:
 * - `expired`: the lease was not renewed in time, according to the client's own clock
 * - `session-ended`: the cluster ended the lock's session
 * - `max-hold`: the `maxHold` time elapsed
 * - `freed`: the lock was force-released, after a revocation `notice`
 * - `no-progress`: the work did not call `beat` within the `progress` timeout
 * - `closed`: the client was closed
 * - `released`: the lock was released through this handle or another handle of the same owner
 *
 * @example
 * ```ts
 * import type { LossReason } from "holdfast/promise"
 *
 * const needsAlert = (reason: LossReason): boolean => reason === "expired" || reason === "session-ended"
 * console.log(needsAlert("expired"))
 * ```
 */
export type LossReason = "expired" | "session-ended" | "max-hold" | "freed" | "no-progress" | "closed" | "released"

const lossMessages: Record<LossReason, string> = {
  "expired": "its lease could not be renewed in time, because no node responded or this program was busy",
  "session-ended": "the cluster ended its session",
  "max-hold": "its maxHold has elapsed",
  "freed": "it was force-released",
  "no-progress": "its work reported no progress within the progress timeout",
  "closed": "its client was closed",
  "released": "it was released"
}

/**
 * The lock is no longer held, and another client may now hold it. If the work of `withLock` or `withLocks` failed with
 * an error of its own after the loss, that error is the `cause`.
 *
 * @example
 * ```ts
 * import { createClient, LockLost } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const lost: unknown = await client.withLock("report", { ttl: "5 seconds" }, async ({ lock }) => {
 *   lock.assertHeld() // throws LockLost as soon as another client may hold the lock
 * }).catch((error: unknown) => error)
 * if (lost instanceof LockLost) console.log(lost.reason, lost.token)
 * ```
 */
export class LockLost extends Schema.TaggedError<LockLost>()("LockLost", {
  /** The name of the lock. */
  lock: Schema.String,
  /** The fencing token of the grant that has ended. */
  token: Schema.Natural,
  /** Why the lock was lost; see `LossReason`. */
  reason: Schema.Literals(["expired", "session-ended", "max-hold", "freed", "no-progress", "closed", "released"]),
  /** What the client observed before the loss. Absent if the reason is `released` or `closed`. */
  diagnosis: Schema.optionalKey(Diagnosis),
  message: Schema.String
}) {
  /** Creates the error with the standard message for the reason. */
  static readonly of = (lock: string, token: number, reason: LossReason): LockLost =>
    new LockLost({ lock, token, reason, message: `${JSON.stringify(lock)} is no longer held: ${lossMessages[reason]}` })
}

/**
 * The work of `once` has returned, but its key is not known to be complete, so another host may repeat the work. Either
 * the work was asked to stop before it returned, or the cluster did not confirm the completion. `cause` says which.
 *
 * @example
 * ```ts
 * import { CompletionUnconfirmed, createClient } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * await client.once("invoices", "2027-01-08", () => console.log("sending the invoices")).catch((error: unknown) => {
 *   if (!(error instanceof CompletionUnconfirmed)) throw error
 *   console.log(`${error.key} may run again`, error.cause)
 * })
 * ```
 */
export class CompletionUnconfirmed extends Schema.TaggedError<CompletionUnconfirmed>()("CompletionUnconfirmed", {
  /** The name of the lock. */
  lock: Schema.String,
  /** The run key. */
  key: Schema.String,
  /** The fencing token of the run. */
  token: Schema.Natural,
  /** What stopped the work, such as a `LockLost` or the reason of a signal, or the error of the completion. */
  cause: Schema.Unknown,
  message: Schema.String
}) {}

/**
 * No node responded before the deadline. The lock is not held, and the client withdraws its request as soon as a node
 * responds again.
 *
 * @example
 * ```ts
 * import { createClient, Unavailable } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.acquire("report", { wait: "3 seconds" }).catch((error: unknown) => error)
 * if (failure instanceof Unavailable) console.log(failure.message)
 * ```
 */
export class Unavailable extends Schema.TaggedError<Unavailable>()("Unavailable", {
  message: Schema.String
}) {}

/** The connection was lost during a read or a snapshot download. */
export class NodeLost extends Schema.TaggedError<NodeLost>()("NodeLost", {
  message: Schema.String
}) {}

// Makes `instanceof` work for the exported errors across the package's entry points.
matchInstanceofByName({ CompletionUnconfirmed, LockLost, NoNodeAnswers, Unavailable })

export const isConnectionError = (error: unknown): error is RpcClientError.RpcClientError =>
  error instanceof RpcClientError.RpcClientError

/** Describes an RPC failure in a short phrase, which is printed after the node's address. */
export const describeRpcError = (error: unknown): string => {
  if (!isConnectionError(error)) return "failed"
  const { reason } = error
  if (reason.cause instanceof ProtocolMismatch) return reason.cause.message
  switch (reason._tag) {
    case "SocketOpenError":
      return reason.kind === "Timeout" ? connectTimeoutMessage : describeConnectError(reason.cause)
    case "SocketReadError":
      // The errors of the decoder have a tag, those of the socket a code, and a missing pong has neither.
      if (Predicate.hasProperty(reason.cause, "_tag")) return unknownProtocolMessage
      return codeOf(reason.cause) === "" ? "stopped responding" : "ended the connection"
    case "RpcClientDefect":
      return unknownProtocolMessage
    default:
      return "ended the connection"
  }
}

const connectTimeoutMessage = "connection timed out"
const unknownProtocolMessage = "does not support this release's RPC protocol"

/**
 * Credentials could not be loaded, or the client or the node failed to authenticate. The message is a short phrase,
 * which is printed after the node's address.
 */
export class CredentialsError extends Error {
  readonly _tag = "CredentialsError"
}

/** Describes a connection failure in a short phrase, which is printed after the node's address. */
export const describeConnectError = (cause: unknown): string =>
  cause instanceof CredentialsError ? cause.message : connectErrorMessages[codeOf(cause)] ?? "unreachable"

const connectErrorMessages: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ENOTFOUND: "no such host",
  EAI_AGAIN: "temporary DNS failure",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network is unreachable",
  EMFILE: "this process has too many open files",
  ETIMEDOUT: connectTimeoutMessage
}

export const codeOf = (cause: unknown): string => cause instanceof Error && "code" in cause ? String(cause.code) : ""

/**
 * The errors that an acquire can fail with. Each error has its name in `_tag`, and details in `detail` or `message`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type AcquireError, LockClient } from "holdfast"
 *
 * const why = (error: AcquireError): string => error._tag === "LockHeld" ? `${error.holders.length} held` : error._tag
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   yield* locks.tryAcquire("report")
 * }).pipe(Effect.scoped, Effect.catch((error) => Effect.log(why(error))))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type AcquireError =
  | Exclude<Problem, { readonly _tag: "AlreadyDone" | "NotHolder" | "RequestStale" }>
  | Unavailable

/**
 * The errors that a read, such as `get` or `check`, can fail with.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type AskError, LockClient } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   return (yield* locks.get("report")).queueLength
 * }).pipe(Effect.catch((error: AskError) => Effect.log(`the read failed: ${error._tag}`)))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type AskError = Exclude<
  AcquireError,
  { readonly _tag: "LockHeld" | "WaitTimeout" | "ModeConflict" | "SessionExpired" }
>
