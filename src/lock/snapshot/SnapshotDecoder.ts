/**
 * Rebuilds the lock state incrementally from the chunks of a snapshot, so that no single step blocks the node for long.
 *
 * No other code sees the state before `finish`, which rejects an incomplete snapshot. After a malformed chunk, all
 * further chunks are rejected.
 */
import { ByteReader, MalformedBytes } from "../../data/ByteReader.ts"
import { crc32 } from "../../data/Checksum.ts"
import { LockState } from "../LockState.ts"
import { collectDelayedLocks } from "../StateAfterRestore.ts"
import {
  blockLengthBytes,
  checksumBytes,
  type FormatVersion,
  formatVersions,
  type Part,
  preambleLength,
  preambleOf,
  readAdditions,
  readHeader,
  type SnapshotHeader
} from "./Format.ts"
import { readHistory } from "./HistoryRecord.ts"
import { MalformedSnapshot } from "./MalformedSnapshot.ts"
import { RecordReader } from "./RecordReader.ts"

export class SnapshotDecoder {
  readonly #state = new LockState()
  #phase: "preamble" | "moment" | "records" | "pasts" | "complete" | "broken" = "preamble"
  /** The bytes of a block that is not complete yet. */
  #unread: Uint8Array = new Uint8Array()
  #records: RecordReader | undefined = undefined
  /** The creation sequence number of the last record read, and the number of records read so far. */
  #order = 0
  #count = 0
  #checksum = 0
  #moment: SnapshotHeader | undefined = undefined
  #pastsLeft = 0
  #version: FormatVersion = 2
  /** The data that other state machines, such as the access table, stored in the snapshot. */
  parts: ReadonlyArray<Part> = []

  /** Accepts chunks in order, split at any offset. Throws if a chunk is malformed. */
  add(chunk: Uint8Array): void {
    try {
      this.#read(chunk)
    } catch (error) {
      this.#phase = "broken"
      throw error instanceof MalformedBytes ? new MalformedSnapshot(error.message) : error
    }
  }

  /** Returns the decoded lock state. Call it after the last chunk. */
  finish(): LockState {
    if (this.#phase !== "complete" || this.#unread.length > 0) {
      throw new MalformedSnapshot(this.#phase === "broken" ? "a chunk was unreadable" : "it is truncated")
    }
    return this.#state
  }

  #read(chunk: Uint8Array): void {
    if (this.#phase === "broken") throw new MalformedSnapshot("an earlier chunk was unreadable")
    let bytes = this.#unread.length === 0 ? chunk : joined(this.#unread, chunk)
    if (this.#phase === "preamble") {
      if (bytes.length < preambleLength) return this.#wait(bytes)
      this.#version = versionOf(bytes)
      this.#checksum = crc32(bytes.subarray(0, preambleLength))
      this.#phase = "moment"
      bytes = bytes.subarray(preambleLength)
    }
    this.#wait(this.#readBlocks(bytes))
  }

  // The bytes are copied, because the caller may reuse the buffer.
  #wait(bytes: Uint8Array): void {
    this.#unread = bytes.slice()
  }

  /** Decodes all complete blocks, and returns the remaining bytes. */
  #readBlocks(bytes: Uint8Array): Uint8Array {
    let rest = bytes
    for (let end = endOfBlock(rest); end <= rest.length - checksumBytes; end = endOfBlock(rest)) {
      this.#verify(rest.subarray(0, end), uint32At(rest, end))
      this.#readBlock(new ByteReader(rest.subarray(blockLengthBytes, end)))
      rest = rest.subarray(end + checksumBytes)
    }
    return rest
  }

  #verify(block: Uint8Array, checksum: number): void {
    this.#checksum = crc32(block, this.#checksum)
    if (this.#checksum !== checksum) throw new MalformedSnapshot("checksum mismatch")
  }

  #readBlock(block: ByteReader): void {
    if (this.#phase === "complete") throw new MalformedSnapshot("unexpected data after the end")
    if (this.#phase === "moment") this.#begin(block)
    while (!block.isAtEnd && this.#phase === "records") this.#readRecord(block, this.#records!)
    while (!block.isAtEnd && this.#phase === "pasts") this.#readHistory(block, this.#moment!)
    if (!block.isAtEnd) throw new MalformedSnapshot("unexpected data after the end")
  }

  #begin(block: ByteReader): void {
    const moment = readHeader(block)
    const { created, grantsAfter, historyMax, lastToken, time, wallMillis } = moment
    Object.assign(this.#state, { created, grantsAfter, lastToken, time })
    this.#state.recorder.applyNote({ historyMax, wallMillis })
    if (this.#version > 2) {
      const { hasRevisions, isNeeded, parts } = readAdditions(block)
      if (hasRevisions) this.#state.revisions.resume()
      if (isNeeded) this.#state.format = this.#version
      this.parts = parts
    }
    this.#moment = moment
    this.#records = new RecordReader(this.#state, moment)
    this.#phase = "records"
  }

  #readRecord(block: ByteReader, records: RecordReader): void {
    const distance = block.count()
    if (distance === 0) return this.#end(block, records)
    this.#order += distance
    if (this.#order > this.#state.created) throw new MalformedSnapshot("a record is newer than the snapshot")
    records.read(block, this.#order)
    this.#count++
  }

  #end(block: ByteReader, records: RecordReader): void {
    const count = block.count()
    if (count !== this.#count) throw new MalformedSnapshot(`expected ${count} records, found ${this.#count}`)
    collectDelayedLocks(this.#state, records.finish())
    this.#pastsLeft = block.count()
    this.#phase = this.#pastsLeft === 0 ? "complete" : "pasts"
  }

  #readHistory(block: ByteReader, moment: SnapshotHeader): void {
    const { holds, name } = readHistory(block, moment)
    if (!this.#state.recorder.history.restore(name, holds)) throw new MalformedSnapshot("duplicate lock history")
    if (--this.#pastsLeft === 0) this.#phase = "complete"
  }
}

const versionOf = (bytes: Uint8Array): FormatVersion => {
  const version = bytes[preambleLength - 1]!
  const ours = preambleOf(2)
  for (let at = 0; at < preambleLength - 1; at++) {
    if (bytes[at] !== ours[at]) throw new MalformedSnapshot("the header is not that of a lock snapshot")
  }
  const format = formatVersions.find((known) => known === version)
  if (format !== undefined) return format
  const known = `${formatVersions.slice(0, -1).join(", ")} and ${formatVersions.at(-1)}`
  throw new MalformedSnapshot(`snapshot format ${version} is not supported; this release supports ${known}`)
}

/** Returns the offset of the first block's checksum. The offset may lie beyond the bytes received so far. */
const endOfBlock = (bytes: Uint8Array): number => {
  if (bytes.length < blockLengthBytes) return Infinity
  const length = uint32At(bytes, 0)
  if (length > blockBytesMax) throw new MalformedSnapshot(`a block of ${length} bytes exceeds the limit`)
  return blockLengthBytes + length
}

const uint32At = (bytes: Uint8Array, at: number): number => new DataView(bytes.buffer, bytes.byteOffset).getUint32(at)

/**
 * The maximum accepted block size. Far larger than any valid block: the largest possible session takes a few megabytes.
 */
const blockBytesMax = 0x1000_0000

const joined = (left: Uint8Array, right: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(left.length + right.length)
  bytes.set(left)
  bytes.set(right, left.length)
  return bytes
}
