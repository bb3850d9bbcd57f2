/**
 * The fixture files: one directory per release, one file per subject, and one JSON object per line.
 */
import { Redacted } from "effect"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** Bytes that a release wrote, and the value that the same release decoded from them. */
export interface Encoding {
  /** The RPC that a response belongs to, which is not part of its bytes. */
  readonly call?: string
  readonly value: unknown
  /** The encoded bytes, in base64. */
  readonly bytes: string
}

/** A name that a release computed from `input` and then stored or sent. */
export interface Derivation {
  readonly name: string
  readonly input: ReadonlyArray<string>
  readonly output: string
}

/** The subject whose lines are derivations. The lines of all other subjects are encodings. */
export const derivedNames = "derived-names"

const fixturesDirectory = join(import.meta.dirname, "fixtures")

export const fixturePath = (release: string, subject: string): string =>
  join(fixturesDirectory, release, `${subject}.jsonl`)

export const fixtureFiles = (): ReadonlyArray<{ readonly release: string; readonly subject: string }> =>
  readdirSync(fixturesDirectory).flatMap((release) =>
    readdirSync(join(fixturesDirectory, release)).map((file) => ({ release, subject: file.replace(/\.jsonl$/, "") }))
  )

export const readFixtures = <A extends Encoding | Derivation>(release: string, subject: string): ReadonlyArray<A> => {
  const path = fixturePath(release, subject)
  return existsSync(path) ? readFileSync(path, "utf8").trimEnd().split("\n").map((line) => JSON.parse(line)) : []
}

/** Converts a decoded value to JSON without losing bytes, redacted strings or infinite numbers. */
export const toJson = (value: unknown): unknown => {
  if (Redacted.isRedacted(value)) return toJson(Redacted.value(value))
  if (value instanceof Uint8Array) return `0x${Buffer.from(value).toString("hex")}`
  if (typeof value === "number" && !Number.isFinite(value)) return String(value)
  if (Array.isArray(value)) return value.map(toJson)
  if (typeof value !== "object" || value === null) return value
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, field]) => field === undefined ? [] : [[key, toJson(field)]])
  )
}
