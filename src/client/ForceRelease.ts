/**
 * Force-release of a lock: the options, the result and the request.
 */
import { Effect } from "effect"
import type { LockView } from "../api/LockEndpoints.ts"
import { InvalidRequest, type NodeTooOld, NotHolder } from "../api/Problems.ts"
import type { Free } from "../api/rpc/StreamProtocol.ts"
import type { AskError } from "./ClientErrors.ts"
import { notHeldMessage } from "./LockErrorMessages.ts"
import { type DurationInput, invalidField, isSendableString, isToken, millisOf } from "./LockOptionsValidation.ts"

/**
 * The options of a force-release.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type FreeOptions, LockClient } from "holdfast"
 *
 * const options: FreeOptions = { within: "1 minute", reason: "deploying a new version" }
 *
 * const program = Effect.gen(function*() {
 *   const { endsInMs } = yield* (yield* LockClient).free("report", options)
 *   yield* Effect.log(`free in ${endsInMs} ms at the latest`)
 * }).pipe(Effect.catchTag("NotHolder", () => Effect.log("the lock is not held")))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface FreeOptions {
  /** The fencing token of the holder to revoke, if the lock has several holders. */
  readonly token?: number | undefined
  /**
   * How long the holder has to release the lock, up to 1 day. With 0 the grant ends immediately, and only the fencing
   * token protects the resource. Default: 30 seconds.
   */
  readonly within?: DurationInput | undefined
  /** A message for the holder. */
  readonly reason?: string | undefined
  /** `"session"` force-releases all locks of the holder's session. Default: `"lock"`. */
  readonly scope?: "lock" | "session" | undefined
}

/**
 * The result of a force-release.
 *
 * @example
 * ```ts
 * import { createClient, type Freed } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const log = ({ alsoEnds, endsInMs }: Freed) => console.log(`ends in ${endsInMs} ms, with ${alsoEnds.length} others`)
 * await client.free("report").then(log, () => console.log("the lock is not held"))
 * ```
 */
export interface Freed {
  /** Milliseconds until the cluster ends the grant, unless the holder releases it first. */
  readonly endsInMs: number
  /**
   * Other locks that are also released, because the holder's client is too old to support revoking a single lock. A
   * null entry stands for a lock that you are not permitted to read.
   */
  readonly alsoEnds: ReadonlyArray<string | null>
}

export type FreeError = AskError | NotHolder | NodeTooOld

interface Client {
  readonly get: (name: string) => Effect.Effect<LockView, AskError>
  readonly free: (name: string, request: FreeRequest) => Effect.Effect<Freed, FreeError>
}

export const forceRelease = (
  client: Client,
  name: string,
  options: FreeOptions = {}
): Effect.Effect<Freed, FreeError> =>
  Effect.gen(function*() {
    const request = yield* read(options)
    const token = request.token ?? (yield* Effect.flatMap(client.get(name), tokenToFree))
    return yield* client.free(name, { ...request, token })
  }).pipe(
    Effect.catchTag("NotHolder", () => Effect.fail(new NotHolder({ detail: notHeldMessage(name, options.token) })))
  )

/** A token that no grant has. The node still checks the options and permissions, and then reports `NotHolder`. */
const unusedToken = Number.MAX_SAFE_INTEGER

/** Selects the token of a force-release. Without a token, a retry or a delayed attempt could end a later grant. */
export const tokenToFree = ({ holders }: LockView): Effect.Effect<number, InvalidRequest> => {
  if (holders.length <= 1) return Effect.succeed(holders[0]?.token ?? unusedToken)
  const detail = `The lock has ${holders.length} holders: \`token\` must identify one of them.`
  return Effect.fail(new InvalidRequest({ field: "token", detail }))
}

export type FreeRequest = Omit<Free, "_tag" | "id" | "lock" | "label">

const read = (
  { reason, scope = "lock", token, within }: FreeOptions
): Effect.Effect<FreeRequest, InvalidRequest> =>
  Effect.gen(function*() {
    if (token !== undefined && !isToken(token)) return yield* invalidField("token")
    if (reason !== undefined && !isSendableString(reason)) return yield* invalidField("reason")
    if (scope !== "lock" && scope !== "session") return yield* invalidField("scope")
    return {
      withinMs: (yield* millisOf("within", within, 0)) ?? withinMillisDefault,
      scope,
      ...(token === undefined ? undefined : { token }),
      ...(reason === undefined ? undefined : { reason })
    }
  })

const withinMillisDefault = 30_000
