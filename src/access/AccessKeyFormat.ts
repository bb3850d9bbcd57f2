/**
 * The text form of an access key: `hfk_` followed by 48 characters. The key has three parts:
 *
 * - A secret, which authenticates the client.
 * - Half of the cluster's pin (public key hash), which authenticates the cluster.
 * - A checksum, which catches typos before anything is sent.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"

export interface AccessKey {
  /** Sixteen random bytes, in hex. The cluster stores only their hash. */
  readonly secret: string
  /**
   * The first half of the cluster's pin (public key hash), in hex. Null if the client verifies the certificate's chain
   * and name instead.
   */
  readonly pin: string | null
}

const prefix = "hfk_"
const shape = /^hfk_[A-Za-z0-9_-]{48}$/

const partBytes = 16
const checksumBytes = 4
const noPin = "0".repeat(2 * partBytes)

/** Builds an access key from sixteen random bytes and the cluster's pin. A full pin is truncated to its first half. */
export const make = (random: Uint8Array, pin: string | null): AccessKey => ({
  secret: Buffer.from(random).toString("hex"),
  pin: pin === null ? null : pin.slice(0, 2 * partBytes)
})

export const format = ({ pin, secret }: AccessKey): string => {
  const content = Buffer.from(secret + (pin ?? noPin), "hex")
  return prefix + Buffer.concat([content, checksumOf(content)]).toString("base64url")
}

/** Parses an access key, ignoring surrounding whitespace. Error messages never quote the input. */
export const parse = (text: string): Result.Result<AccessKey, string> => {
  const key = text.trim()
  if (!shape.test(key)) return Result.fail(`is not an access key: expected ${prefix} followed by 48 characters`)
  const bytes = Buffer.from(key.slice(prefix.length), "base64url")
  const content = bytes.subarray(0, 2 * partBytes)
  if (!checksumOf(content).equals(bytes.subarray(2 * partBytes))) {
    return Result.fail("has an invalid checksum: copy the access key again")
  }
  const pin = content.toString("hex", partBytes)
  return Result.succeed({ secret: content.toString("hex", 0, partBytes), pin: pin === noPin ? null : pin })
}

/** The hash that the cluster stores: SHA-256 of the secret, in hex. The secret is random, so a fast hash is safe. */
export const hashOf = ({ secret }: AccessKey): string => hash("sha256", Buffer.from(secret, "hex"), "hex")

const checksumOf = (content: Buffer): Buffer =>
  Buffer.from(hash("sha256", content, "hex"), "hex").subarray(0, checksumBytes)
