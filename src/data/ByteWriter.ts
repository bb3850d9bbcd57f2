/**
 * A compact, platform-independent encoding of numbers and strings. `ByteReader` decodes it.
 *
 * A non-negative integer below 240 takes one byte. A larger one has a length byte followed by its big-endian bytes.
 * Other numbers are rare, and use the eight bytes of IEEE 754. A string is its length followed by its UTF-16 code
 * units, one byte each if all fit, so every string round-trips unchanged.
 */
export class ByteWriter {
  #bytes = new Uint8Array(initialBytes)
  #view = new DataView(this.#bytes.buffer)
  length = 0

  byte(value: number): void {
    this.#reserve(1)
    this.#bytes[this.length++] = value
  }

  /** Writes a big-endian 32-bit integer at an offset reserved earlier with `skip`. */
  uint32At(at: number, value: number): void {
    this.#view.setUint32(at, value)
  }

  skip(count: number): void {
    this.#reserve(count)
    this.length += count
  }

  number(value: number): void {
    this.#reserve(9)
    if (value < shortMax && value >= 0 && Number.isInteger(value)) {
      this.#bytes[this.length++] = value
    } else if (Number.isSafeInteger(value) && value > 0) this.#long(value)
    else {
      this.#bytes[this.length++] = floatMark
      this.#view.setFloat64(this.length, value)
      this.length += 8
    }
  }

  text(text: string): void {
    const start = this.length
    this.number(text.length * 2)
    this.#reserve(text.length)
    if (text.length >= nativeLengthMin && this.#ascii(text)) return
    // Locals are faster than fields, and this loop runs for every character of every entry.
    const bytes = this.#bytes
    let end = this.length
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at)
      if (unit > 0xff) return this.#wideText(start, text)
      bytes[end++] = unit
    }
    this.length = end
  }

  append(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.length)
    this.length += bytes.length
  }

  /** Returns a view of the bytes written from offset `start`. The view stays valid until `take` resets the writer. */
  since(start: number): Uint8Array<ArrayBuffer> {
    return this.#bytes.subarray(start, this.length)
  }

  /** Returns a copy of everything written, and resets the writer. */
  take(): Uint8Array<ArrayBuffer> {
    const bytes = this.#bytes.slice(0, this.length)
    this.length = 0
    return bytes
  }

  #long(value: number): void {
    const count = value < 0x1_0000_0000 ? bytesOf(value) : 4 + bytesOf(Math.floor(value / 0x1_0000_0000))
    this.#bytes[this.length++] = longMark + count
    let rest = value
    for (let at = this.length + count - 1; at >= this.length; at--) {
      this.#bytes[at] = rest % 0x100
      rest = Math.floor(rest / 0x100)
    }
    this.length += count
  }

  /** Writes the characters with a native call, unless any of them is outside ASCII. */
  #ascii(text: string): boolean {
    const { read } = utf8.encodeInto(text, this.#bytes.subarray(this.length, this.length + text.length))
    if (read === text.length) this.length += read
    return read === text.length
  }

  #wideText(start: number, text: string): void {
    this.length = start
    this.number(text.length * 2 + 1)
    this.#reserve(text.length * 2)
    for (let at = 0; at < text.length; at++, this.length += 2) this.#view.setUint16(this.length, text.charCodeAt(at))
  }

  #reserve(count: number): void {
    if (this.length + count <= this.#bytes.length) return
    const bytes = new Uint8Array(Math.max(this.#bytes.length * 2, this.length + count))
    bytes.set(this.#bytes)
    this.#bytes = bytes
    this.#view = new DataView(bytes.buffer)
  }
}

/**
 * Integers below this value are encoded in one byte. A first byte of this value or higher is a length prefix, or marks
 * a float.
 */
export const shortMax = 240
export const longMark = shortMax - 1
export const floatMark = 0xff

const initialBytes = 16_384

/** Below this length, a loop is faster than a native call. */
const nativeLengthMin = 32
const utf8 = new TextEncoder()

const bytesOf = (value: number): number => value < 0x100 ? 1 : value < 0x1_0000 ? 2 : value < 0x100_0000 ? 3 : 4
