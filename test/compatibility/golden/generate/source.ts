/**
 * Loads modules from the unpacked source of a release. The paths and signatures that the generator uses are those of
 * the releases, so refactoring the current source does not affect it.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { type Encoding, toJson } from "../Fixture.ts"

// oxlint-disable-next-line typescript/no-explicit-any -- the compiler cannot see the source of a release
export type Untyped = any

/** Loads a module of a release. Resolves to undefined if the release does not have the module. */
export type Load = (path: string) => Promise<Untyped>

export const loaderFor = (directory: string): Load => async (path) => {
  const file = join(directory, path)
  return existsSync(file) ? await import(pathToFileURL(file).href) : undefined
}

export interface SubjectEncoding extends Encoding {
  readonly subject: string
}

/** Encodes a value, and records what the release itself decodes from the bytes. */
export const record = (subject: string, codec: Untyped, value: unknown, call?: string): SubjectEncoding => {
  const bytes = Buffer.from(codec.encode(value))
  const decoded = codec.decode(Uint8Array.from(bytes), call)
  return {
    subject,
    ...call !== undefined && { call },
    value: toJson(codec.inspect?.(decoded) ?? decoded),
    bytes: bytes.toString("base64")
  }
}
