/**
 * The parameters of an acquire, apart from the caller's identity and the wait time.
 *
 * They travel as one value from the client's request to the claim in the lock table. To add a field, change this
 * module, the rules that use the field, and the places where clients set it.
 */
import { Schema } from "effect"
import { Count, LockMode, Ms, msNamed } from "./Identifiers.ts"

/** The fields that the short byte layouts support. */
const first = {
  mode: LockMode,
  /** The permit limit of the lock. */
  permits: Count,
  /** How long the lock is withheld from other clients after this grant expires. */
  lockDelayMs: msNamed("lockDelayMillis"),
  /** The maximum duration of the grant, regardless of renewals. */
  maxHoldMs: Schema.optionalKey(msNamed("maxHoldMillis")),
  /** A string that other clients can read with the lock. */
  value: Schema.optionalKey(Schema.String)
}

/** A lock that the caller keeps while its acquire waits. */
const Kept = Schema.Struct({ name: Schema.String, token: Schema.Number })
type Kept = typeof Kept.Type

/** Fields added after the first release. All are optional, and omitting them preserves the original behavior. */
export const later = {
  /** How many permits the grant takes; 1 by default. */
  take: Schema.optionalKey(Count),
  /** Makes `permits` the limit of a lock that is in use. */
  resize: Schema.optionalKey(Schema.Boolean),
  /** Force-releases the lock. Its holders have this long to release it. */
  takeBackMs: Schema.optionalKey(Ms),
  holding: Schema.optionalKey(Schema.Array(Kept))
}

export const Wish = Schema.Struct({ ...first, ...later })
export type Wish = typeof Wish.Type

/** The parameters of nearly all acquires. Claims share this object to save memory. */
export const plain: Wish = { mode: "exclusive", permits: 1, lockDelayMs: 0 }

/** The parameters as clients and encodings supply them: mixed with other fields, and defaulting to `plain`. */
export type Said = { readonly [Key in keyof Wish]?: Wish[Key] | undefined }

const fields = Object.keys(Wish.fields) as ReadonlyArray<keyof Wish>
export const laterFields = Object.keys(later) as ReadonlyArray<keyof typeof later>

// This runs for every acquire, so the fields are spelled out. A loop over a list would be many times slower.
const isPlain = (said: Said): boolean =>
  (said.mode ?? "exclusive") === "exclusive" && (said.permits ?? 1) === 1 && (said.lockDelayMs ?? 0) === 0 &&
  said.maxHoldMs === undefined && said.value === undefined && (said.take ?? 1) === 1 && said.resize !== true &&
  said.takeBackMs === undefined && (said.holding ?? nothing).length === 0

const nothing: ReadonlyArray<Kept> = []

/**
 * Drops `takeBackMs` 0, which programs send when they have not set the field. Only `free` releases a lock immediately.
 * In logs of earlier releases, an acquire with 0 does force-release the lock and must do so in every replay, so the
 * field is dropped before the acquire is logged.
 */
export const asMeant = <Asked extends Said>(asked: Asked): Asked => {
  if (asked.takeBackMs !== 0) return asked
  const { takeBackMs: _, ...meant } = asked
  return meant as Asked
}

export const wishOf = (said: Said): Wish => {
  if (isPlain(said)) return plain
  const wish: Record<string, unknown> = { ...plain }
  for (const field of fields) if (said[field] !== undefined) wish[field] = said[field]
  // Remove fields that have their default value, because they would force the longer byte layout.
  if (wish["take"] === 1) delete wish["take"]
  if (wish["resize"] === false) delete wish["resize"]
  if (said.holding?.length === 0) delete wish["holding"]
  return wish as unknown as Wish
}

/**
 * Whether the parameters fit the short byte layouts. Parameters with later fields are encoded by their schema, in a
 * form that the first release rejects.
 */
export const isShort = (wish: Wish): boolean => wish === plain || Object.keys(wish).every((field) => field in first)
