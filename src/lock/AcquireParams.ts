/**
 * The parameters of an acquire, apart from the caller's identity and the wait time.
 *
 * The parameters are passed as one value from the client's request to the lock table. To add a field, add it to
 * `later`. The compiler then requires its format and its default value below.
 */
import { Schema } from "effect"
import type { LockSnapshotFormat } from "../data/Releases.ts"
import { Count, LockMode, Ms, msWithWireName } from "./Identifiers.ts"

/** The acquire parameters of the first release. Only these fit the compact binary encoding. */
const originalFields = {
  mode: LockMode,
  /** The permit limit of the lock. */
  permits: Count,
  /** How long the lock is withheld from other clients after this grant expires. */
  lockDelayMs: msWithWireName("lockDelayMillis"),
  /** The maximum duration of the grant, regardless of renewals. */
  maxHoldMs: Schema.optionalKey(msWithWireName("maxHoldMillis")),
  /** A string that other clients can read with the lock. */
  value: Schema.optionalKey(Schema.String)
}

/** Identifies a lock that the caller continues to hold while its acquire waits. Used for deadlock detection. */
const HeldLockRef = Schema.Struct({ name: Schema.String, token: Schema.Number })
type HeldLockRef = typeof HeldLockRef.Type

/**
 * The acquire parameters added after the first release. All are optional, and omitting them preserves the original
 * behavior.
 */
export const later = {
  /** How many permits the grant takes; 1 by default. */
  take: Schema.optionalKey(Count),
  /** If true, `permits` replaces the permit limit of a lock that is already in use. */
  resize: Schema.optionalKey(Schema.Boolean),
  /** If set, the acquire force-releases the lock. The value is the grace period that the current holders get. */
  takeBackMs: Schema.optionalKey(Ms),
  /** Identifies one run of a job. The lock is not granted for a key that it has completed (see `RunKeyRules`). */
  runKey: Schema.optionalKey(Schema.String),
  holding: Schema.optionalKey(Schema.Array(HeldLockRef))
}

/**
 * The format that introduced each newer acquire parameter. An older node silently skips an unknown field, so a new
 * field needs a format that no release has used.
 */
export const paramFormats = { take: 3, resize: 3, takeBackMs: 3, holding: 3, runKey: 7 } as const satisfies Record<
  keyof typeof later,
  LockSnapshotFormat
>

export const AcquireParams = Schema.Struct({ ...originalFields, ...later })
export type AcquireParams = typeof AcquireParams.Type

/**
 * The default acquire parameters, which nearly all acquires use. Grants and waiters share this object to save memory.
 */
export const plain: AcquireParams = { mode: "exclusive", permits: 1, lockDelayMs: 0 }

/**
 * Acquire parameters as supplied by a client or a decoder: possibly mixed with other fields, and with defaults omitted.
 */
export type AcquireInput = { readonly [Key in keyof AcquireParams]?: AcquireParams[Key] | undefined }

const fields = Object.keys(AcquireParams.fields) as ReadonlyArray<keyof AcquireParams>
export const newerParamNames = Object.keys(later) as ReadonlyArray<keyof typeof later>

type DefaultFlags = Readonly<Record<keyof AcquireParams, boolean>>

/** For each field, whether it is absent or has its default value. Spelled out, because it runs for every acquire. */
const defaultFlagsOf = (input: AcquireInput): DefaultFlags => ({
  mode: (input.mode ?? "exclusive") === "exclusive",
  permits: (input.permits ?? 1) === 1,
  lockDelayMs: (input.lockDelayMs ?? 0) === 0,
  maxHoldMs: input.maxHoldMs === undefined,
  value: input.value === undefined,
  take: (input.take ?? 1) === 1,
  resize: input.resize !== true,
  takeBackMs: input.takeBackMs === undefined,
  holding: (input.holding?.length ?? 0) === 0,
  runKey: input.runKey === undefined
})

const isPlain = (flags: DefaultFlags): boolean => {
  // V8 optimizes `for…in` over one object shape. Indexing by the names in `fields` would be many times slower.
  for (const field in flags) if (!flags[field as keyof DefaultFlags]) return false
  return true
}

/**
 * Removes `takeBackMs: 0` from an acquire before the acquire is logged. Some programs send 0 to mean "not set".
 *
 * The state machine cannot simply ignore the 0. In logs written by earlier releases, 0 means an immediate
 * force-release, and a replay must have the same result. Clients now use `free` for an immediate force-release.
 */
export const dropZeroGracePeriod = <Input extends AcquireInput>(input: Input): Input => {
  if (input.takeBackMs !== 0) return input
  const { takeBackMs: _, ...rest } = input
  return rest as Input
}

export const acquireParamsOf = (input: AcquireInput): AcquireParams => {
  const isDefault = defaultFlagsOf(input)
  if (isPlain(isDefault)) return plain
  const params: Record<string, unknown> = { ...plain }
  // An optional field with its default value is omitted, because it would force a newer format.
  for (const field of fields) if (!isDefault[field]) params[field] = input[field]
  return params as unknown as AcquireParams
}

/**
 * Whether the acquire parameters fit the compact binary encoding. Parameters that include newer fields use the schema
 * encoding instead, which nodes of the first release reject.
 */
export const fitsCompactEncoding = (params: AcquireParams): boolean =>
  params === plain || Object.keys(params).every((field) => field in originalFields)
