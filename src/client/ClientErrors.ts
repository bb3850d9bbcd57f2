/**
 * Errors between a client and the nodes, as opposed to the problems that a node answers with.
 */
import { Schema } from "effect"
import { RpcClientError } from "effect/rpc"
import { knowEachOther } from "../api/KnownErrors.ts"
import { Forbidden, type NotAllowed, Unauthenticated } from "../api/LaterProblems.ts"
import type { Problem } from "../api/rpc/Conversation.ts"
import { ProtocolMismatch } from "../api/rpc/Wire.ts"

/** One node has not answered. */
export class NoAnswer extends Schema.TaggedError<NoAnswer>()("NoAnswer", {
  address: Schema.String,
  why: Schema.String,
  /** It has answered that it does not talk to this caller. */
  refusal: Schema.optionalKey(Schema.Union([Unauthenticated, Forbidden]))
}) {}

/**
 * None of the given nodes has answered. Nothing was done.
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

/** What none of the nodes asked has answered, or that one does not talk to this caller. */
export const unreachableError = (nodes: ReadonlyArray<NoAnswer>): NoNodeAnswers | NotAllowed =>
  nodes.find(({ refusal }) => refusal !== undefined)?.refusal ?? new NoNodeAnswers({
    message: `no node answers at ${nodes.map(({ address, why }) => `${address} (${why})`).join(", ")}`
  })

/**
 * Why a lock is no longer held:
 * - `expired`: the client could not renew its lease in time, by its own clock
 * - `session-ended`: the cluster has ended its session
 * - `max-hold`: its `maxHold` is over
 * - `freed`: it was taken back, after a `notice`
 * - `no-progress`: its work did not call `beat` for as long as `progress` allows
 * - `closed`: its client was closed
 * - `released`: its holder released it, by this handle or by another one of the same owner
 *
 * @example
 * ```ts
 * import type { LossReason } from "holdfast/promise"
 *
 * const isToBeToldToAnOperator = (reason: LossReason): boolean => reason === "expired" || reason === "session-ended"
 * console.log(isToBeToldToAnOperator("expired"))
 * ```
 */
export type LossReason = "expired" | "session-ended" | "max-hold" | "freed" | "no-progress" | "closed" | "released"

const lossWords: Record<LossReason, string> = {
  "expired": "its lease could not be renewed in time, because no node answered or this program was busy",
  "session-ended": "the cluster has ended its session",
  "max-hold": "its maxHold is over",
  "freed": "it was taken back",
  "no-progress": "its work has shown no progress for too long",
  "closed": "its client was closed",
  "released": "it has been released"
}

/**
 * The lock is no longer held. From now on another client may hold it.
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
  /** The fencing token of the grant that is over. */
  token: Schema.Natural,
  /** Why: a `LossReason`. */
  reason: Schema.Literals(["expired", "session-ended", "max-hold", "freed", "no-progress", "closed", "released"]),
  message: Schema.String
}) {
  /** An error for this lock, with the message for the reason. */
  static readonly of = (lock: string, token: number, reason: LossReason): LockLost =>
    new LockLost({ lock, token, reason, message: `${JSON.stringify(lock)} is no longer held: ${lossWords[reason]}` })
}

/**
 * No node has answered before the deadline. The lock is not held, and when a node answers again, the client withdraws
 * what it sent.
 *
 * @example
 * ```ts
 * import { createClient, Unavailable } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const refusal: unknown = await client.acquire("report", { wait: "3 seconds" }).catch((error: unknown) => error)
 * if (refusal instanceof Unavailable) console.log(refusal.message)
 * ```
 */
export class Unavailable extends Schema.TaggedError<Unavailable>()("Unavailable", {
  message: Schema.String
}) {}

/** The node stopped answering before it answered a question, or while it sent a snapshot. */
export class NodeLost extends Schema.TaggedError<NodeLost>()("NodeLost", {
  message: Schema.String
}) {}

// All errors that the package exports.
knowEachOther({ LockLost, NoNodeAnswers, Unavailable })

export const isConnectionError = (error: unknown): error is RpcClientError.RpcClientError =>
  error instanceof RpcClientError.RpcClientError

/** Why a node does not answer, as text that follows its address. */
export const describeRpcError = (error: unknown): string => {
  if (!isConnectionError(error)) return "failed"
  const { reason } = error
  switch (reason._tag) {
    case "SocketOpenError":
      return reason.kind === "Timeout" ? connectTimeoutMessage : describeConnectError(reason.cause)
    case "SocketReadError":
      return codeOf(reason.cause) === "" ? "went silent" : "ended the connection"
    case "RpcClientDefect":
      return reason.cause instanceof ProtocolMismatch ? reason.cause.message : "speaks no client RPC of this release"
    default:
      return "ended the connection"
  }
}

export const connectTimeoutMessage = "cannot be reached in time"

/**
 * The node or the client could not prove its identity to the other. The message says why, as text that follows the
 * node's address.
 */
export class CredentialsError extends Error {}

/** The same for the error of a socket that could not connect. */
export const describeConnectError = (cause: unknown): string =>
  cause instanceof CredentialsError ? cause.message : openWords[codeOf(cause)] ?? "unreachable"

const openWords: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ENOTFOUND: "no such host",
  EAI_AGAIN: "DNS does not answer",
  EHOSTUNREACH: "no route to this host",
  ETIMEDOUT: connectTimeoutMessage
}

export const codeOf = (cause: unknown): string => cause instanceof Error && "code" in cause ? String(cause.code) : ""

/**
 * Why an acquire failed. Each error has its name in `_tag`, and details in `detail` or `message`.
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
export type AcquireError = Exclude<Problem, { readonly _tag: "NotHolder" | "RequestStale" }> | Unavailable

/**
 * Why a read has no answer.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type AskError, LockClient } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   return (yield* locks.get("report")).queueLength
 * }).pipe(Effect.catch((error: AskError) => Effect.log(`the outcome is unknown: ${error._tag}`)))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type AskError = Exclude<
  AcquireError,
  { readonly _tag: "LockHeld" | "WaitTimeout" | "ModeConflict" | "SessionExpired" }
>
