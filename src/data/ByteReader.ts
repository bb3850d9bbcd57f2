/**
 * Decodes the output of `ByteWriter`. Every read is checked: truncated or invalid input throws `MalformedBytes`.
 * Missing data is never filled in.
 */
import { floatMark, longMark, shortMax } from "./ByteWriter.ts"

export class MalformedBytes extends Error {
  override readonly name = "MalformedBytes"
}

export class ByteReader {
  readonly #bytes: Uint8Array
  #at: number

  /** Starts reading at offset `from`. */
  constructor(bytes: Uint8Array, from = 0) {
    this.#bytes = bytes
    this.#at = from
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  byte(): number {
    this.#ensure(1)
    return this.#bytes[this.#at++]!
  }

  number(): number {
    const first = this.byte()
    if (first < shortMax) return first
    if (first === floatMark) return this.#float()
    return this.#long(first - longMark)
  }

  /** Reads a non-negative integer, such as a count, a length or a sequence number. */
  count(): number {
    const value = this.number()
    if (!Number.isSafeInteger(value) || value < 0) throw new MalformedBytes(`invalid count ${value}`)
    return value
  }

  text(): string {
    const header = this.count()
    const length = Math.floor(header / 2)
    return header % 2 === 0 ? this.#narrowText(length) : this.#wideText(length)
  }

  /** The next `length` bytes, as a view rather than a copy. */
  bytes(length: number): Uint8Array {
    this.#ensure(length)
    this.#at += length
    return this.#bytes.subarray(this.#at - length, this.#at)
  }

  #float(): number {
    this.#ensure(8)
    this.#at += 8
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + this.#at - 8, 8).getFloat64(0)
  }

  #long(count: number): number {
    if (count > longBytesMax) throw new MalformedBytes(`an integer of ${count} bytes is too long`)
    this.#ensure(count)
    let value = 0
    for (let left = count; left > 0; left--) value = value * 0x100 + this.#bytes[this.#at++]!
    return value
  }

  #narrowText(length: number): string {
    this.#ensure(length)
    let text = ""
    for (let left = length; left > 0; left -= unitsPerChunk) {
      const units = scratchFor(left)
      const bytes = this.#bytes
      const start = this.#at
      for (let at = 0; at < units.length; at++) units[at] = bytes[start + at]!
      this.#at += units.length
      text += String.fromCharCode.apply(null, units)
    }
    return text
  }

  #wideText(length: number): string {
    this.#ensure(length * 2)
    let text = ""
    for (let left = length; left > 0; left -= unitsPerChunk) {
      const units = scratchFor(left)
      for (let at = 0; at < units.length; at++, this.#at += 2) {
        units[at] = this.#bytes[this.#at]! << 8 | this.#bytes[this.#at + 1]!
      }
      text += String.fromCharCode.apply(null, units)
    }
    return text
  }

  #ensure(count: number): void {
    if (this.#at + count > this.#bytes.length) throw new MalformedBytes("truncated record")
  }
}

/** The maximum length of an encoded integer. Every safe integer (below 2^53) fits in seven bytes. */
const longBytesMax = 7

// V8 stores a string built by repeated concatenation as a rope, so code units are converted in bulk, using reusable
// arrays.
const unitsPerChunk = 1_024
const scratch: Array<Array<number> | undefined> = []

const scratchFor = (left: number): Array<number> => {
  const length = Math.min(left, unitsPerChunk)
  return (scratch[length] ??= Array.from({ length }, () => 0))
}
