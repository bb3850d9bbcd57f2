/**
 * Converts etcd's byte ranges into string ranges. Lock names are valid UTF-8, but a range bound may not be, because
 * clients compute the end of a prefix range by incrementing its last byte.
 */
import { isUtf8 } from "node:buffer"
import type { KeyRange } from "../../lock/keys/EtcdTxnSchemas.ts"
import { invalid } from "./Errors.ts"

/** Decodes a key or lock name. Throws if the bytes are not valid UTF-8. */
export const keyText = (bytes: Buffer): string => {
  if (!isUtf8(bytes)) throw invalid("A key or lock name must be UTF-8.")
  return bytes.toString()
}

export const rangeOf = (key: Buffer, rangeEnd: Buffer): KeyRange => {
  if (rangeEnd.length === 0) return { start: keyText(key) }
  const start = ceiling(key)
  if (start === null) return { start: "\0", end: "\0" }
  const isUnbounded = rangeEnd.length === 1 && rangeEnd[0] === 0
  return { start, end: isUnbounded ? "" : ceiling(rangeEnd) ?? "" }
}

const codePointMax = 0x10_ffff
const [surrogateMin, surrogateEnd] = [0xd800, 0xe000]

const characterAtLeast = (codePoint: number): string =>
  String.fromCodePoint(codePoint >= surrogateMin && codePoint < surrogateEnd ? surrogateEnd : codePoint)

/** Returns the smallest string whose UTF-8 encoding is greater than or equal to the bytes, or null if none exists. */
const ceiling = (bytes: Buffer): string | null => {
  if (isUtf8(bytes)) return bytes.toString()
  const length = validLength(bytes)
  const [valid, rest] = [bytes.toString("utf8", 0, length), bytes.subarray(length)]
  let [low, high] = [0, codePointMax + 1]
  while (low < high) {
    const middle = (low + high) >> 1
    if (Buffer.from(characterAtLeast(middle)).compare(rest) < 0) low = middle + 1
    else high = middle
  }
  if (low <= codePointMax) return valid + characterAtLeast(low)
  const characters = [...valid]
  while (characters.at(-1)?.codePointAt(0) === codePointMax) characters.pop()
  const last = characters.pop()
  return last === undefined ? null : characters.join("") + characterAtLeast(last.codePointAt(0)! + 1)
}

/** Returns the length of the longest prefix that is valid UTF-8. */
const validLength = (bytes: Buffer): number => {
  for (let at = 0;;) {
    const first = bytes[at]!
    const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
    if (length > 1 && !isUtf8(bytes.subarray(at, at + length))) return at
    at += length
  }
}

/** Returns the longest prefix shared by all keys in the range. */
export const prefixOf = ({ end, start }: KeyRange): string => {
  if (end === undefined) return start
  let length = 0
  while (length < start.length && start[length] === end[length]) length++
  const isSuccessor = end.length === length + 1 && end.charCodeAt(length) === start.charCodeAt(length) + 1
  return start.slice(0, isSuccessor ? length + 1 : length)
}

/** Returns NAME if the range is the prefix `NAME/`, otherwise null. Some clients start that range at `NAME/\0`. */
export const queueLockOf = ({ end, start }: KeyRange): string | null => {
  const lock = end?.endsWith("0") ? end.slice(0, -1) : null
  return lock !== null && (start === `${lock}/` || start === `${lock}/\0`) ? lock : null
}

/** Splits a key at its last slash. Returns null if the key contains no slash. */
export const splitKey = (key: string): readonly [lock: string, segment: string] | null => {
  const slash = key.lastIndexOf("/")
  return slash < 0 ? null : [key.slice(0, slash), key.slice(slash + 1)]
}
