/**
 * Decides whether to admit an HTTP request based on its lock token, and blocks newer tokens until the request
 * completes. The node:http and Effect middlewares share this logic, and differ only in how they read requests and send
 * responses.
 */
import { Duration, Effect, type Scope } from "effect"
import { type Fence, makeFence } from "./InProcessFence.ts"
import {
  belowEvicted,
  invalid,
  malformed,
  missing,
  parseLockToken,
  type Rejection,
  stale,
  unchecked,
  unnamed
} from "./LockTokenHeader.ts"

/**
 * Specifies which requests require a token, and for which lock.
 *
 * @example
 * ```ts
 * import { type CheckPromise, type LockTokenOptions, requireLockToken } from "holdfast/fencing"
 * import type { IncomingMessage } from "node:http"
 *
 * const options: LockTokenOptions<IncomingMessage, CheckPromise> = {
 *   lock: () => "report",
 *   inMemory: true,
 *   methods: ["PUT"],
 *   waitMillisMax: 5_000
 * }
 * const needsToken = requireLockToken(options)
 * console.log(typeof needsToken)
 * ```
 */
export type LockTokenOptions<Request, Check, Route extends Array<unknown> = []> =
  & {
    /**
     * Returns the name of the lock that protects the request's resource. Derive it from the route's parameters, not
     * from the URL: one resource has many URLs (`/a`, `/a?b`, `//a`, `/%61`), and each would get its own fence.
     */
    readonly lock: (request: Request, ...route: Route) => string
    /** The methods that require a token. Default: POST, PUT, PATCH and DELETE. */
    readonly methods?: ReadonlyArray<string>
    /** How many milliseconds a request waits for a previous holder's requests to complete. Default: 30,000. */
    readonly waitMillisMax?: number
  }
  & (ExclusiveOptions<Check> | {
    /**
     * Shared mode allows several holders at a time, for a shared lock or a semaphore. Their tokens cannot be compared,
     * so each token is validated with `check`.
     */
    readonly mode: "shared"
    readonly check: Check
  })

type ExclusiveOptions<Check> =
  & {
    /** Exclusive mode allows one holder at a time, and the highest token wins. */
    readonly mode?: "exclusive"
    /** A fence to share with other middlewares in this process. Default: a separate fence. */
    readonly fence?: Fence
  }
  & ({
    /** Rejects previous holders also after a restart, at which the fence forgets its tokens. */
    readonly check: Check
    readonly inMemory?: boolean
  } | {
    readonly check?: Check
    /** Declares that the protected data is in this process's memory too, so that no `check` is needed. */
    readonly inMemory: true
  })

/**
 * Asks the lock service whether the token belongs to a current holder.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient } from "holdfast"
 * import type { CheckEffect } from "holdfast/fencing"
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   const check: CheckEffect = (lock, token) => locks.check(lock, token)
 *   yield* Effect.log(yield* check("report", 1))
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type CheckEffect = (lock: string, token: number) => Effect.Effect<boolean, unknown>

export interface RequestInfo {
  readonly method: string
  readonly header: string | undefined
}

const mutatingMethods: ReadonlyArray<string> = ["POST", "PUT", "PATCH", "DELETE"]

/**
 * Creates the token check for requests. The check fails with the error response to send. After it succeeds, requests
 * with higher tokens wait until the scope closes.
 */
export const makeAdmission = <Request, Route extends Array<unknown>>(
  options: LockTokenOptions<Request, unknown, Route>,
  check: CheckEffect | undefined,
  inspect: (request: Request) => RequestInfo
): (request: Request, ...route: Route) => Effect.Effect<void, Rejection, Scope.Scope> => {
  const { methods = mutatingMethods, waitMillisMax = 30_000 } = options
  if (options.mode === "shared" && check === undefined) throw new TypeError("mode \"shared\" requires the check option")
  if (options.mode !== "shared" && check === undefined && options.inMemory !== true) throw new TypeError(needsCheck)
  const fence = options.mode === "shared" ? null : options.fence ?? makeFence()
  return Effect.fnUntraced(function*(request: Request, ...route: Route) {
    const { header, method } = inspect(request)
    if (!methods.includes(method)) return
    if (header === undefined) return yield* Effect.fail(missing)
    const token = parseLockToken(header)
    if (token === null) return yield* Effect.fail(malformed)
    const lock: unknown = options.lock(request, ...route)
    if (typeof lock !== "string" || lock === "") return yield* Effect.fail(unnamed)
    // The check comes first: a token that was never granted must not be recorded as the highest, because it would lock
    // out valid tokens.
    if (check !== undefined) yield* validate(check, lock, token)
    if (fence === null) return
    const [waited] = yield* Effect.timed(enter(fence, lock, token, waitMillisMax))
    if (check !== undefined && Duration.toMillis(waited) >= recheckMillis) yield* validate(check, lock, token)
  })
}

const needsCheck =
  "the fence forgets its tokens at a restart: set `check: (lock, token) => client.check(lock, token)`, " +
  "or `inMemory: true` if the protected data is in this process's memory too"

/** If a request has waited this long for a previous holder, its token may be stale and is checked again. */
const recheckMillis = 100

const enter = (fence: Fence, lock: string, token: number, waitMillisMax: number) =>
  fence.enter(lock, token).pipe(
    Effect.mapError(({ evicted, highest }) => evicted ? belowEvicted(highest) : stale(highest)),
    Effect.timeoutOrElse({ duration: waitMillisMax, orElse: () => Effect.fail(unfinished) })
  )

const unfinished: Rejection = {
  status: 503,
  title: "A previous holder is still active",
  detail: "Requests from a previous holder of the lock are still in progress. Nothing was changed."
}

const validate = <E>(check: (lock: string, token: number) => Effect.Effect<boolean, E>, lock: string, token: number) =>
  Effect.flatMap(
    Effect.mapError(check(lock, token), () => unchecked),
    (isValid) => isValid ? Effect.void : Effect.fail(invalid)
  )
