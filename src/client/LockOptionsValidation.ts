/**
 * Validates the options of an acquire before any request is sent. An error names the invalid option.
 */
import { Clock, Duration, Effect, Option } from "effect"
import { describeConstraints, type Field } from "../api/FieldSchemas.ts"
import { defaults as limits } from "../api/Limits.ts"
import { InvalidRequest } from "../api/Problems.ts"
import type { AcquireOptions, BaseWorkOptions, NotWithRunKey } from "./AcquireOptions.ts"
import { parseMillis, type ShortDuration } from "./Durations.ts"
import type { AcquireRequest, GetHeldLocks } from "./engine/AcquireRequestParams.ts"

/** Milliseconds, a string such as `"15 seconds"` or `"15s"`, or any other Effect duration. */
export type DurationInput = Duration.Input | ShortDuration

/**
 * The options of an acquire. A duration is a number of milliseconds, a string such as `"15 seconds"` or `"15s"`, or an
 * Effect `Duration`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient, type LockOptions } from "holdfast"
 *
 * const options: LockOptions = { ttl: "10 seconds", wait: "1 minute", maxHold: "5 minutes", value: "job 4711" }
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("printer", options)(Effect.log("printing"))
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export interface LockOptions extends AcquireOptions<DurationInput> {}

/**
 * The options of `withLock` and `withLocks`.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient, type WorkOptions } from "holdfast"
 *
 * // Three hosts run this at 3 a.m. Only one of them sends the invoices.
 * const options: WorkOptions = { wait: 0, atLeast: "1 hour" }
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("nightly-invoices", options)(Effect.log("sending the invoices"))
 * })
 *
 * await Effect.runPromise(program.pipe(
 *   Effect.catchTag("LockHeld", () => Effect.log("another host is sending them or has sent them")),
 *   Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))
 * ))
 * ```
 */
export interface WorkOptions extends BaseWorkOptions<DurationInput> {}

/**
 * The options of `semaphore`, `readLock` and `writeLock`, which set `mode` and `permits` themselves.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient, type ModeOptions } from "holdfast"
 *
 * const options: ModeOptions = { wait: "5 seconds" }
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).readLock("book", options)
 * }).pipe(Effect.scoped)
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type ModeOptions = Omit<LockOptions, "mode" | "permits">

/**
 * The options of `once`, which takes one exclusive lock.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient, type OnceOptions } from "holdfast"
 *
 * const options: OnceOptions = { wait: "1 hour", maxHold: "30 minutes" }
 * const program = LockClient.once("invoices", "2027-01-08", options)(Effect.log("sending the invoices"))
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type OnceOptions = Omit<LockOptions, NotWithRunKey>

/** The default TTL: long enough to survive a few missed renewals, but short enough to recover quickly from a crash. */
export const ttlMillisDefault = 15_000

interface Defaults {
  readonly ttlMillis: number
  readonly waits: boolean
  readonly heldLocks: GetHeldLocks
  /** True for `withLock` and `withLocks`, where the client runs the work and therefore knows when the work ends. */
  readonly isForWork?: boolean
  readonly runKey?: string | undefined
}

export const requestOf = (
  name: string,
  options: WorkOptions,
  defaults: Defaults
): Effect.Effect<AcquireRequest, InvalidRequest> =>
  Effect.suspend(() => {
    const request = readRequest(name, options, defaults)
    return request instanceof InvalidRequest ? Effect.fail(request) : Effect.succeed(request)
  })

/** The synchronous form of `requestOf`. */
export const readRequest = (
  name: string,
  options: WorkOptions,
  defaults: Defaults
): AcquireRequest | InvalidRequest => {
  if (!isName(name)) return invalidName
  const field = findInvalidField(options)
  if (field !== null) return invalidField(field)
  const ttlMillis = readMillis("ttl", options.ttl, 1)
  const waitMillis = readMillis("wait", options.wait, 0)
  const lockDelayMs = readMillis("lockDelay", options.lockDelay, 0)
  const maxHoldMs = readMillis("maxHold", options.maxHold, 1)
  if (ttlMillis instanceof InvalidRequest) return ttlMillis
  if (waitMillis instanceof InvalidRequest) return waitMillis
  if (lockDelayMs instanceof InvalidRequest) return lockDelayMs
  if (maxHoldMs instanceof InvalidRequest) return maxHoldMs
  const progressMillis = readMillis("progress", options.progress, 1)
  const takeBackMs = readMillis("takeBack", options.takeBack, 0)
  if (takeBackMs instanceof InvalidRequest) return takeBackMs
  if (progressMillis instanceof InvalidRequest) return progressMillis
  const atLeastMillis = readMillis("atLeast", options.atLeast, 0)
  if (atLeastMillis instanceof InvalidRequest) return atLeastMillis
  const hasMinimumHold = atLeastMillis !== null && atLeastMillis > 0
  if (hasMinimumHold && defaults.isForWork !== true) return atLeastWithoutWork
  if (hasMinimumHold && maxHoldMs !== null && maxHoldMs < atLeastMillis) return atLeastAboveMaxHold
  const { holding, mode = "exclusive", owner = null, permits = 1, resize = false, take = 1, value } = options
  // A host that waited for the end of a minimum hold would repeat the job. A semaphore with one limits a rate.
  const waitMillisDefault = hasMinimumHold && permits === 1 ? 0 : Infinity
  const request: AcquireRequest = {
    name,
    ttlMillis: ttlMillis ?? defaults.ttlMillis,
    waitMillis: (defaults.waits && (waitMillis ?? waitMillisDefault)) || null,
    owner,
    progressMillis: progressMillis ?? undefined,
    atLeastMillis: hasMinimumHold ? atLeastMillis : undefined,
    heldLocks: holding === undefined ? defaults.heldLocks : () => holding,
    enclosingLocks: defaults.heldLocks,
    isReentrant: options.reentrant,
    warning: takeBackMs === 0 ? zeroTakeBack : !defaults.waits && waitMillis ? ignoredWait : undefined,
    // Values that equal the node's defaults are omitted.
    params: {
      ...(mode === "exclusive" ? undefined : { mode }),
      ...(permits === 1 ? undefined : { permits }),
      ...(lockDelayMs === null || lockDelayMs === 0 ? undefined : { lockDelayMs }),
      ...(maxHoldMs === null ? undefined : { maxHoldMs }),
      ...(value === undefined ? undefined : { value }),
      ...(take === 1 ? undefined : { take }),
      ...(resize ? { resize } : undefined),
      ...(takeBackMs === null || takeBackMs === 0 ? undefined : { takeBackMs })
    }
  }
  if (defaults.runKey !== undefined) return withRunKey(request, defaults.runKey)
  return request.isReentrant ? checkReentrant(request, defaults) ?? request : request
}

const runKeyBytesMax = 128

/** Acquires with one `owner` would share a grant, and so run the key concurrently. */
const withRunKey = (request: AcquireRequest, runKey: string): AcquireRequest | InvalidRequest => {
  if (!isSendableString(runKey) || runKey === "" || Buffer.byteLength(runKey) > runKeyBytesMax) return invalidRunKey
  const { atLeastMillis: atLeast, isReentrant: reentrant, owner, params } = request
  const { mode, permits, resize, take } = params
  const [field] = Object.entries({ mode, permits, take, resize, atLeast, reentrant, owner }).find(([, set]) => set) ??
    []
  if (field !== undefined) {
    return new InvalidRequest({ field, detail: `\`${field}\` cannot be combined with a run key.` })
  }
  // An empty owner counts as none.
  return { ...request, owner: null, params: { ...params, runKey } }
}

const invalidRunKey = new InvalidRequest({
  field: "key",
  detail: `\`key\` must be a string of 1 to ${runKeyBytesMax} bytes of UTF-8.`
})

/** An inner block uses the outer block's grant, so it could not honor an option that changes how a grant ends. */
const checkReentrant = (
  { atLeastMillis, isReentrant, params, progressMillis }: AcquireRequest,
  { isForWork }: Defaults
): InvalidRequest | null => {
  if (isReentrant !== true) return invalidReentrant("must be true or false")
  if (isForWork !== true) return reentrantWithoutBlock
  const { lockDelayMs: lockDelay, maxHoldMs: maxHold, permits } = params
  const options = { permits, atLeast: atLeastMillis, progress: progressMillis, maxHold, lockDelay }
  const [conflict] = Object.entries(options).find(([, value]) => value !== undefined) ?? []
  return conflict === undefined ? null : invalidReentrant(`cannot be combined with \`${conflict}\``)
}

const invalidReentrant = (rule: string) => new InvalidRequest({ field: "reentrant", detail: `\`reentrant\` ${rule}.` })

const reentrantWithoutBlock = invalidReentrant("applies only to `withLock`")

const ignoredWait = "`tryAcquire` ignores `wait`, and tries the lock once. To wait, call `acquire`."

const zeroTakeBack = "`takeBack: 0` means \"not set\" and does not revoke the lock from its holder. " +
  "To force-release a lock, call `free(name, { within: 0 })` before you acquire it."

/** Whether a lock name is valid and can be used in a URL. The maximum length is checked by the node, not here. */
export const isName = (name: string): boolean => isSendableString(name) && !/^\.{0,2}$|\0/.test(name)

export const invalidField = (field: Field): InvalidRequest =>
  new InvalidRequest({ field, detail: `\`${field}\` must be ${describeConstraints(limits)[field]}.` })

export const invalidName = invalidField("name")

/** Returns the first option that cannot be encoded in a request. Only untyped callers can pass such options. */
const findInvalidField = (
  { holding = [], mode = "exclusive", owner = "", permits = 1, resize = false, take = 1, value = "" }: LockOptions
): Field | null => {
  if (!isSendableString(owner)) return "owner"
  if (!isSendableString(value)) return "value"
  if (mode !== "exclusive" && mode !== "shared") return "mode"
  if (!isCount(permits) || (mode === "shared" && permits !== 1)) return "permits"
  // Over HTTP, a node would treat 0 as "not set".
  if (!isCount(take)) return "take"
  if (resize && resize !== true) return "resize"
  return Array.isArray(holding) && holding.every((lock) => isName(lock?.name) && isToken(lock.token)) ? null : "holding"
}

const atLeastWithoutWork = new InvalidRequest({
  field: "atLeast",
  detail: "`atLeast` applies only to `withLock` and `withLocks`. An explicit release always frees the lock."
})

const atLeastAboveMaxHold = new InvalidRequest({
  field: "atLeast",
  detail: "`atLeast` must not exceed `maxHold`, which always ends the lock."
})

const isCount = (number: number): boolean => Number.isSafeInteger(number) && number >= 1

/** Whether the string can be encoded in a request. */
export const isSendableString = (text: string): boolean =>
  typeof text === "string" && text.length <= textUnitsMax && text.isWellFormed()

/** The client's string length limit: far above a node's limits, but low enough that a request fits in one frame. */
const textUnitsMax = 100_000

export const isToken = isCount

/** Converts a duration option to whole milliseconds, or null if the option is absent. Only `wait` may be infinite. */
export const millisOf = (
  option: string,
  given: DurationInput | undefined,
  minMillis: number
): Effect.Effect<number | null, InvalidRequest> =>
  Effect.suspend(() => {
    const millis = readMillis(option, given, minMillis)
    return millis instanceof InvalidRequest ? Effect.fail(millis) : Effect.succeed(millis)
  })

const readMillis = (
  option: string,
  given: DurationInput | undefined,
  minMillis: number
): number | null | InvalidRequest => {
  if (given === undefined) return null
  // Numbers bypass `Duration`, which would turn `NaN` into 0.
  const millis = typeof given === "number" ? given : Option.getOrElse(durationMillis(given), () => NaN)
  const maxMillis = option === "wait" ? Infinity : Number.MAX_SAFE_INTEGER
  if (millis >= minMillis && millis <= maxMillis) return Math.ceil(millis)
  const detail = `\`${option}\` must be a duration, such as "15 seconds", "15s" or a number of milliseconds, ` +
    `and at least ${minMillis} ms.`
  return new InvalidRequest({ field: option, detail })
}

const durationMillis = (given: Exclude<DurationInput, number>): Option.Option<number> =>
  typeof given === "string" ? parseMillis(given) : Option.map(Duration.fromInput(given), Duration.toMillis)

/** Deduplicates the names and sorts them by UTF-16 code units, which gives the same order on every machine. */
export const inLockOrder = (names: ReadonlyArray<string>): ReadonlyArray<string> => [...new Set(names)].toSorted()

/**
 * Starts the shared timeout for acquiring several locks. The returned effect yields the remaining time, or undefined if
 * there is no timeout. Fails if an option for a single lock is set: `progress` or `reentrant`.
 */
export const remainingWait = (
  { progress, reentrant, wait }: WorkOptions
): Effect.Effect<Effect.Effect<DurationInput | undefined>, InvalidRequest> =>
  Effect.gen(function*() {
    if (progress !== undefined) return yield* progressWithSeveralLocks
    if (reentrant) return yield* reentrantWithoutBlock
    const millis = yield* millisOf("wait", wait, 0)
    if (millis === null) return Effect.undefined
    if (millis === 0) return Effect.succeed(0)
    const clock = yield* Clock.Clock
    const elapsedSince = (from: bigint) => Number(clock.monotonicTimeNanosUnsafe() - from) / 1e6
    const from = clock.monotonicTimeNanosUnsafe()
    return Effect.sync(() => Math.max(1, millis - elapsedSince(from)))
  })

const progressWithSeveralLocks = new InvalidRequest({
  field: "progress",
  detail: "`progress` applies to a single lock: pass it to a `withLock` inside or around `withLocks`."
})
