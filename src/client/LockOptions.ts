/**
 * Checks the options of an acquire before a request is sent. If one is wrong, the error names it.
 */
import { Clock, Duration, Effect, Option } from "effect"
import { type Field, makeSentences } from "../api/Fields.ts"
import { defaults as limits } from "../api/Limits.ts"
import { InvalidRequest } from "../api/Problems.ts"
import type { AcquireOptions, BaseWorkOptions } from "./AcquireOptions.ts"
import { parseMillis, type ShortDuration } from "./Durations.ts"
import type { AcquireRequest, GetHeldLocks } from "./engine/AcquireRequest.ts"

/** Milliseconds, text such as `"15 seconds"` or `"15s"`, or any other duration of Effect's. */
export type DurationInput = Duration.Input | ShortDuration

/**
 * The options of one acquire. Durations are milliseconds, text such as `"15 seconds"` or `"15s"`, or Effect's own.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LockClient, type LockOptions } from "holdfast"
 *
 * const options: LockOptions = { ttl: "10 seconds", wait: "1 minute", maxHold: "5 minutes", value: "job 4711" }
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("printer", options)(Effect.log("prints"))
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
 * // Three hosts run this at three in the morning. One of them sends the invoices.
 * const options: WorkOptions = { wait: 0, atLeast: "1 hour" }
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("nightly-invoices", options)(Effect.log("sends the invoices"))
 * })
 *
 * await Effect.runPromise(program.pipe(
 *   Effect.catchTag("LockHeld", () => Effect.log("another host has sent them, or does so")),
 *   Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))
 * ))
 * ```
 */
export interface WorkOptions extends BaseWorkOptions<DurationInput> {}

/**
 * The options of `semaphore`, `readLock` and `writeLock`, which set the mode and the permits themselves.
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

/** 15 seconds: a few missed renewals do no harm, and the lock of a dead holder is soon free. */
export const ttlMillisDefault = 15_000

interface Defaults {
  readonly ttlMillis: number
  readonly waits: boolean
  readonly heldLocks: GetHeldLocks
  /** Whether the client itself knows when the work under the lock has ended. */
  readonly isForWork?: boolean
}

export const requestOf = (
  name: string,
  options: WorkOptions,
  defaults: Defaults
): Effect.Effect<AcquireRequest, InvalidRequest> =>
  Effect.suspend(() => {
    const request = read(name, options, defaults)
    return request instanceof InvalidRequest ? Effect.fail(request) : Effect.succeed(request)
  })

const read = (
  name: string,
  options: WorkOptions,
  defaults: Defaults
): AcquireRequest | InvalidRequest => {
  if (!isName(name)) return invalidName
  const field = wrongField(options)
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
  const isStaying = atLeastMillis !== null && atLeastMillis > 0
  if (isStaying && defaults.isForWork !== true) return notForRelease
  if (isStaying && maxHoldMs !== null && maxHoldMs < atLeastMillis) return shorterHold
  const { holding, mode = "exclusive", owner = null, permits = 1, resize = false, take = 1, value } = options
  return {
    name,
    ttlMillis: ttlMillis ?? defaults.ttlMillis,
    waitMillis: defaults.waits && waitMillis !== 0 ? waitMillis ?? Infinity : null,
    owner,
    progressMillis: progressMillis ?? undefined,
    atLeastMillis: isStaying ? atLeastMillis : undefined,
    heldLocks: holding === undefined ? defaults.heldLocks : () => holding,
    warning: takeBackMs === 0 ? zeroTakeBack : undefined,
    // Defaults of the node are left out.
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
}

const zeroTakeBack = "`takeBack: 0` means \"not set\" and does not revoke the lock from its holder. " +
  "To force-release a lock, call `free(name, { within: 0 })` before you acquire it."

/** Excludes names that no node and no URL accepts. The node decides how long a name may be. */
export const isName = (name: string): boolean => isSendableString(name) && !/^\.{0,2}$|\0/.test(name)

export const invalidField = (field: Field): InvalidRequest =>
  new InvalidRequest({ field, detail: `\`${field}\` must be ${makeSentences(limits)[field]}.` })

export const invalidName = invalidField("name")

/** The first option that could not be sent at all, as a program without types may pass it. */
const wrongField = (
  { holding = [], mode = "exclusive", owner = "", permits = 1, resize = false, take = 1, value = "" }: LockOptions
): Field | null => {
  if (!isSendableString(owner)) return "owner"
  if (!isSendableString(value)) return "value"
  if (mode !== "exclusive" && mode !== "shared") return "mode"
  if (!isCount(permits) || (mode === "shared" && permits !== 1)) return "permits"
  // Over HTTP a node would take 0 for an option that is not set.
  if (!isCount(take)) return "take"
  if (resize && resize !== true) return "resize"
  return Array.isArray(holding) && holding.every((kept) => isName(kept?.name) && isToken(kept.token)) ? null : "holding"
}

const notForRelease = new InvalidRequest({
  field: "atLeast",
  detail: "`atLeast` is for `withLock` and `withLocks`. A lock that the program releases itself is free then."
})

const shorterHold = new InvalidRequest({
  field: "atLeast",
  detail: "`atLeast` must be at most `maxHold`, at which the lock ends in any case."
})

const isCount = (number: number): boolean => Number.isSafeInteger(number) && number >= 1

/** Whether the text can be sent to a node. */
export const isSendableString = (text: string): boolean =>
  typeof text === "string" && text.length <= textUnitsMax && text.isWellFormed()

/** Far more than any node accepts, and few enough that a name, an owner and a value fit into one frame. */
const textUnitsMax = 100_000

export const isToken = isCount

/** Whole milliseconds; null if the option was not given. Only a wait may be endless. */
export const millisOf = (
  option: string,
  given: DurationInput | undefined,
  least: number
): Effect.Effect<number | null, InvalidRequest> =>
  Effect.suspend(() => {
    const millis = readMillis(option, given, least)
    return millis instanceof InvalidRequest ? Effect.fail(millis) : Effect.succeed(millis)
  })

const readMillis = (
  option: string,
  given: DurationInput | undefined,
  least: number
): number | null | InvalidRequest => {
  if (given === undefined) return null
  // `Duration` would turn `NaN` into 0, so numbers do not pass through it.
  const millis = typeof given === "number" ? given : Option.getOrElse(durationMillis(given), () => NaN)
  const most = option === "wait" ? Infinity : Number.MAX_SAFE_INTEGER
  if (millis >= least && millis <= most) return Math.ceil(millis)
  const detail = `\`${option}\` must be a duration, such as "15 seconds", "15s" or a number of milliseconds, ` +
    `and at least ${least} ms.`
  return new InvalidRequest({ field: option, detail })
}

const durationMillis = (given: Exclude<DurationInput, number>): Option.Option<number> =>
  typeof given === "string" ? parseMillis(given) : Option.map(Duration.fromInput(given), Duration.toMillis)

/** Each name once, ordered by UTF-16 units, which gives the same order on every machine. */
export const inLockOrder = (names: ReadonlyArray<string>): ReadonlyArray<string> => [...new Set(names)].toSorted()

/**
 * The rest of a wait for several locks that begins now; undefined if it is endless. Fails if `progress` is given:
 * with several locks it would be unclear which one a `beat` belongs to.
 */
export const remainingWait = (
  { progress, wait }: LockOptions
): Effect.Effect<Effect.Effect<DurationInput | undefined>, InvalidRequest> =>
  Effect.gen(function*() {
    if (progress !== undefined) return yield* notForSeveral
    const millis = yield* millisOf("wait", wait, 0)
    if (millis === null) return Effect.undefined
    if (millis === 0) return Effect.succeed(0)
    const clock = yield* Clock.Clock
    const elapsedSince = (from: bigint) => Number(clock.monotonicTimeNanosUnsafe() - from) / 1e6
    const from = clock.monotonicTimeNanosUnsafe()
    return Effect.sync(() => Math.max(1, millis - elapsedSince(from)))
  })

const notForSeveral = new InvalidRequest({
  field: "progress",
  detail: "`progress` is for one lock: give it to `withLock`, inside `withLocks` or around it."
})
