/**
 * Redis and etcd values are bytes, but lock values are strings. Bytes that are not valid UTF-8 are stored as base64.
 */
import { isUtf8 } from "node:buffer"

const marker = "base64:"

/** Encodes bytes as a lock value. */
export const encodeValue = (bytes: Buffer): string => {
  const text = bytes.toString()
  return isUtf8(bytes) && !text.startsWith(marker) ? text : marker + bytes.toString("base64")
}

/** The inverse of `encodeValue`. */
export const decodeValue = (text: string): Buffer =>
  text.startsWith(marker) ? Buffer.from(text.slice(marker.length), "base64") : Buffer.from(text)
