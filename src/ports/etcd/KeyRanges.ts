/**
 * Converts etcd's byte ranges into ranges of strings. Lock names are UTF-8, but a bound need not be: the end of a
 * prefix is its last byte plus one.
 */
import { isUtf8 } from "node:buffer"
import type { KeyRange } from "../../lock/keys/KeySchema.ts"
import { invalid } from "./Errors.ts"

/** Throws unless the bytes can be a lock name or a key. */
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

/** The first string whose UTF-8 does not sort before these bytes; null if there is none. */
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

/** The length of the longest prefix that is UTF-8. */
const validLength = (bytes: Buffer): number => {
  for (let at = 0;;) {
    const first = bytes[at]!
    const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
    if (length > 1 && !isUtf8(bytes.subarray(at, at + length))) return at
    at += length
  }
}

/** The longest prefix that all keys of the range have. */
export const prefixOf = ({ end, start }: KeyRange): string => {
  if (end === undefined) return start
  let length = 0
  while (length < start.length && start[length] === end[length]) length++
  const isSuccessor = end.length === length + 1 && end.charCodeAt(length) === start.charCodeAt(length) + 1
  return start.slice(0, isSuccessor ? length + 1 : length)
}

/** The lock whose queue is exactly this range; null for any other range. Some clients start at the prefix plus 0. */
export const queueLockOf = ({ end, start }: KeyRange): string | null => {
  const lock = end?.endsWith("0") ? end.slice(0, -1) : null
  return lock !== null && (start === `${lock}/` || start === `${lock}/\0`) ? lock : null
}

/** Splits a key at its last slash; null if it has none. */
export const splitKey = (key: string): readonly [lock: string, segment: string] | null => {
  const slash = key.lastIndexOf("/")
  return slash < 0 ? null : [key.slice(0, slash), key.slice(slash + 1)]
}
