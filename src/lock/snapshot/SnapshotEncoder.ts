/**
 * A lock state snapshot in progress. The snapshot is read chunk by chunk while later entries are applied.
 *
 * The snapshot reflects the state at the time when it was started. If an entry changes a record that has not been read
 * yet, the record is copied first (copy-on-write). Only the changed record is copied, never a whole lock or session.
 * The output is identical whether or not the state changes in the meantime.
 */
import { ByteWriter } from "../../data/ByteWriter.ts"
import { crc32 } from "../../data/Checksum.ts"
import { OrderedIndex } from "../../data/OrderedIndex.ts"
import type { TableRecord } from "../RecordList.ts"
import {
  blockLengthBytes,
  checksumBytes,
  type FormatVersion,
  type Part,
  preambleLength,
  preambleOf,
  type SnapshotHeader,
  writeAdditions,
  writeHeader
} from "./Format.ts"
import { type Past, writeHistory } from "./HistoryRecord.ts"
import { writeRecord } from "./RecordWriter.ts"

/** The encoded copy of a record, made before the record changed. */
interface Copy {
  readonly order: number
  readonly bytes: Uint8Array
}

/** The inputs of a snapshot, captured at its start. */
export interface SnapshotInput {
  readonly moment: SnapshotHeader
  /** The oldest format that can represent the lock state. */
  readonly format: FormatVersion
  readonly hasRevisions: boolean
  readonly parts: ReadonlyArray<Part>
  readonly first: TableRecord | undefined
  readonly pasts: ReadonlyArray<Past>
  readonly blockBytes: number
}

export class SnapshotEncoder {
  readonly #moment: SnapshotHeader
  readonly #blockBytes: number
  /**
   * The output buffer, reused for all blocks. A new buffer per block would trigger V8's garbage collector between
   * blocks.
   */
  readonly #writer = new ByteWriter()
  readonly #copies = new OrderedIndex<number, Copy>((copy) => copy.order, (left, right) => left - right)
  readonly #copyWriter = new ByteWriter()
  /** The buffer into which record copies are packed. It is garbage-collected once no copy refers to it. */
  #arena = new Uint8Array(0)
  #arenaUsed = 0
  /** The oldest live record that has not been written to the snapshot yet. */
  #next: TableRecord | undefined
  /** The creation sequence number of the last record written to the snapshot. */
  #read = 0
  #count = 0
  #checksum = 0
  #areRecordsWritten = false
  readonly #pasts: ReadonlyArray<Past>
  #pastCount = 0
  /** The remainder of a block that was too long for one chunk. */
  #rest: Uint8Array | undefined = undefined

  constructor({ blockBytes, first, format, hasRevisions, moment, parts, pasts }: SnapshotInput) {
    this.#moment = moment
    this.#pasts = pasts
    this.#blockBytes = blockBytes
    this.#next = first
    const written = format === 2 && parts.length > 0 ? 3 : format
    this.#writer.append(preambleOf(written))
    this.#writer.skip(blockLengthBytes)
    writeHeader(this.#writer, moment)
    if (written > 2) writeAdditions(this.#writer, { isNeeded: format > 2, hasRevisions, parts })
  }

  /**
   * Copies a record if the snapshot still needs its current content. Call it before the record is changed or removed.
   */
  keep(record: TableRecord): void {
    if (record.order > this.#moment.created || record.order <= this.#read) return
    // The record may be removed, so advance `#next` past it.
    if (record === this.#next) this.#next = record.newer
    if (!this.#copies.has(record.order)) this.#copies.add({ order: record.order, bytes: this.#bytesOf(record) })
  }

  /** Returns the next chunk of the snapshot, or null at the end. The next call overwrites its buffer. */
  next(): Uint8Array | null {
    const rest = this.#rest ?? this.#block()
    if (rest === undefined) return null
    this.#rest = rest.length > chunkBytesMax ? rest.subarray(chunkBytesMax) : undefined
    return rest.subarray(0, chunkBytesMax)
  }

  #block(): Uint8Array | undefined {
    if (this.#isEnded) return undefined
    const isFirst = this.#count === 0 && !this.#areRecordsWritten
    const start = isFirst ? preambleLength : 0
    if (!isFirst) {
      this.#writer.length = 0
      this.#writer.skip(blockLengthBytes)
    }
    do this.#writeNext()
    while (this.#writer.length < this.#blockBytes && !this.#isEnded)
    this.#writer.uint32At(start, this.#writer.length - start - blockLengthBytes)
    this.#checksum = crc32(this.#writer.since(0), this.#checksum)
    this.#writer.skip(checksumBytes)
    this.#writer.uint32At(this.#writer.length - checksumBytes, this.#checksum)
    return this.#writer.since(0)
  }

  get #isEnded(): boolean {
    return this.#areRecordsWritten && this.#pastCount === this.#pasts.length
  }

  #writeNext(): void {
    if (this.#areRecordsWritten) return writeHistory(this.#writer, this.#pasts[this.#pastCount++]!, this.#moment)
    const copy = this.#copies.first
    const live = this.#nextLive()
    if (copy !== undefined && (live === undefined || copy.order <= live.order)) {
      if (copy.order === live?.order) this.#next = live.newer
      this.#advance(copy.order)
      this.#writer.append(copy.bytes)
      this.#copies.remove(copy.order)
    } else if (live !== undefined) {
      this.#next = live.newer
      this.#advance(live.order)
      writeRecord(this.#writer, live, this.#moment)
    } else this.#end()
  }

  /** The next live record, excluding those created after the snapshot began. */
  #nextLive(): TableRecord | undefined {
    return this.#next !== undefined && this.#next.order <= this.#moment.created ? this.#next : undefined
  }

  #advance(order: number): void {
    this.#writer.number(order - this.#read)
    this.#read = order
    this.#count++
  }

  #end(): void {
    this.#writer.number(0)
    this.#writer.number(this.#count)
    this.#writer.number(this.#pasts.length)
    this.#areRecordsWritten = true
  }

  // Very many records may end at once, so their copies are packed tightly.
  #bytesOf(record: TableRecord): Uint8Array {
    this.#copyWriter.length = 0
    writeRecord(this.#copyWriter, record, this.#moment)
    const bytes = this.#copyWriter.since(0)
    if (this.#arenaUsed + bytes.length > this.#arena.length) {
      this.#arena = new Uint8Array(Math.max(arenaBytes, bytes.length))
      this.#arenaUsed = 0
    }
    this.#arena.set(bytes, this.#arenaUsed)
    this.#arenaUsed += bytes.length
    return this.#arena.subarray(this.#arenaUsed - bytes.length, this.#arenaUsed)
  }
}

const arenaBytes = 65_536
const chunkBytesMax = 262_144
