/**
 * Reads the files that users write, such as keys, certificates and accounts. They must be in UTF-8, and may start with
 * a byte order mark. An error message is to be appended to the file's name.
 */
import { Effect, Result } from "effect"
import { readFile } from "node:fs/promises"
import { describeReadError } from "./KeyFileErrors.ts"

export const decodeText = (bytes: Uint8Array, encoding = "utf-8"): Result.Result<string, string> =>
  Result.try({
    try: () => new TextDecoder(encoding, { fatal: true }).decode(bytes),
    catch: () => `is not in ${encoding.toUpperCase()}: save it in UTF-8`
  })

export const readTextFile = (path: string): Effect.Effect<string, string> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (thrown) => `cannot be read: ${describeReadError(path, thrown)}`
  }).pipe(Effect.flatMap((bytes) => Effect.fromResult(decodeText(bytes))))
