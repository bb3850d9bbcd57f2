/**
 * Taking a lock back from its holder: the options, the result, and the request.
 */
import { Effect } from "effect"
import { type InvalidRequest, type NodeTooOld, NotHolder } from "../api/Problems.ts"
import type { Free } from "../api/rpc/Conversation.ts"
import type { AskError } from "./ClientErrors.ts"
import type { Client } from "./engine/Client.ts"
import { notHeldMessage } from "./LockMessages.ts"
import { type DurationInput, invalidField, isSendableString, isToken, millisOf } from "./LockOptions.ts"

/**
 * How a lock is taken back.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type FreeOptions, LockClient } from "holdfast"
 *
 * const options: FreeOptions = { within: "1 minute", reason: "a new version is deployed" }
 *
 * const program = Effect.gen(function*() {
 *   const { endsInMs } = yield* (yield* LockClient).free("report", options)
 *   yield* Effect.log(`free in ${endsInMs} ms at the latest`)
 * }).pipe(Effect.catchTag("NotHolder", () => Effect.log("nobody holds it")))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface FreeOptions {
  /** The fencing token of the holder that is meant, if several clients hold the lock. */
  readonly token?: number | undefined
  /**
   * How long the holder has to release the lock, up to 1 day. 0 ends the grant at once: then only the fencing token
   * protects the resource. Default: 30 seconds.
   */
  readonly within?: DurationInput | undefined
  /** Text for the holder. */
  readonly reason?: string | undefined
  /** `"session"` takes back all locks of the holder's session. Default: `"lock"`. */
  readonly scope?: "lock" | "session" | undefined
}

/**
 * The result of taking a lock back.
 *
 * @example
 * ```ts
 * import { createClient, type Freed } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const say = ({ alsoEnds, endsInMs }: Freed) => console.log(`ends in ${endsInMs} ms, with ${alsoEnds.length} others`)
 * await client.free("report").then(say, () => console.log("nobody holds it"))
 * ```
 */
export interface Freed {
  /** Milliseconds until the cluster ends the grant, unless the holder releases it before. */
  readonly endsInMs: number
  /**
   * Other locks that end as well, because an older client cannot be notified of a single lock. Null stands for a lock
   * that you may not look at.
   */
  readonly alsoEnds: ReadonlyArray<string | null>
}

export type FreeError = AskError | NotHolder | NodeTooOld

export const forceRelease = (
  client: Client["Service"],
  name: string,
  options: FreeOptions = {}
): Effect.Effect<Freed, FreeError> =>
  Effect.gen(function*() {
    const asked = yield* read(options)
    if (asked.token !== undefined) return yield* client.free(name, asked)
    // The request may be sent twice. With its token the second copy cannot take the lock from the next holder.
    const { holders: [holder, ...others] } = yield* client.get(name)
    const isOne = holder !== undefined && others.length === 0
    return yield* client.free(name, isOne ? { ...asked, token: holder.token } : asked)
  }).pipe(
    Effect.catchTag("NotHolder", () => Effect.fail(new NotHolder({ detail: notHeldMessage(name, options.token) })))
  )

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
