/**
 * Verifies the checksums of the write-ahead log (https://sqlite.org/fileformat2.html#walformat). SQLite checks them
 * only at startup, where it silently drops the first corrupt frame and everything after it.
 */
import { readSync } from "node:fs"

const [headerBytes, frameHeaderBytes] = [32, 24]
const magic = { littleEndian: 0x377f0682, bigEndian: 0x377f0683 }

/** Describes the first corruption in the header or in the first `frames` frames. Returns null if there is none. */
export const findCorruption = (file: number, frames: number): string | null => {
  if (frames <= 0) return null
  const header = read(file, 0, Buffer.alloc(headerBytes))
  const order = header.readUInt32BE(0)
  const checksum = new Checksum(order === magic.littleEndian)
  checksum.add(header.subarray(0, 24))
  const isKnown = order === magic.littleEndian || order === magic.bigEndian
  if (!isKnown || !checksum.matches(header, 24)) return "its header has a wrong checksum"
  const frame = Buffer.alloc(frameHeaderBytes + header.readUInt32BE(8))
  for (let at = 0; at < frames; at++) {
    read(file, headerBytes + at * frame.length, frame)
    checksum.add(frame.subarray(0, 8))
    checksum.add(frame.subarray(frameHeaderBytes))
    const hasSalts = frame.subarray(8, 16).equals(header.subarray(16, 24))
    if (!hasSalts || !checksum.matches(frame, 16)) return `frame ${at + 1} of ${frames} has a wrong checksum`
  }
  return null
}

/** Fills the buffer, with zeros beyond the end of the file. */
const read = (file: number, offset: number, into: Buffer): Buffer =>
  into.fill(0, readSync(file, into, 0, into.length, offset))

/** The checksum of each frame continues that of the previous frame. */
class Checksum {
  readonly #isLittleEndian: boolean
  #first = 0
  #second = 0

  constructor(isLittleEndian: boolean) {
    this.#isLittleEndian = isLittleEndian
  }

  add(bytes: Buffer): void {
    const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let at = 0; at < bytes.length; at += 8) {
      this.#first = (this.#first + words.getInt32(at, this.#isLittleEndian) + this.#second) | 0
      this.#second = (this.#second + words.getInt32(at + 4, this.#isLittleEndian) + this.#first) | 0
    }
  }

  matches(bytes: Buffer, at: number): boolean {
    return bytes.readInt32BE(at) === this.#first && bytes.readInt32BE(at + 4) === this.#second
  }
}
