/**
 * A snapshot of the lock state that is under way. It is read piece by piece, while later entries are applied.
 *
 * It shows the moment at which it began. A record that changes before it was read is first copied (copy-on-write). So
 * an entry pays only for the records that it changes, and never for a whole lock or session. The bytes are the same
 * whether or not anything changed meanwhile.
 */
import { ByteWriter } from "../../data/ByteWriter.ts"
import { crc32 } from "../../data/Checksum.ts"
import type { Claim } from "../Claim.ts"
import type { Lock } from "../Lock.ts"
import { OrderedIndex } from "../OrderedIndex.ts"
import type { Session } from "../Session.ts"
import {
  blockLengthBytes,
  checksumBytes,
  type FormatVersion,
  type Moment,
  type Part,
  preambleLength,
  preambleOf,
  writeAdditions,
  writeMoment
} from "./Format.ts"
import { type Past, writePast } from "./PastRecord.ts"
import { writeRecord } from "./RecordWriter.ts"

type Record = Session | Lock | Claim

/** A record as it was before it changed. */
interface Copy {
  readonly order: number
  readonly bytes: Uint8Array
}

/** What a snapshot begins with. */
export interface Begun {
  readonly moment: Moment
  /** The earliest format that has room for the lock state. */
  readonly format: FormatVersion
  readonly hasRevisions: boolean
  readonly parts: ReadonlyArray<Part>
  readonly first: Record | undefined
  readonly pasts: ReadonlyArray<Past>
  readonly blockBytes: number
}

export class Snapshotting {
  readonly #moment: Moment
  readonly #blockBytes: number
  /** One buffer for all blocks: V8 would run its garbage collector between them if each had its own. */
  readonly #writer = new ByteWriter()
  readonly #copies = new OrderedIndex<number, Copy>((copy) => copy.order, (left, right) => left - right)
  readonly #copyWriter = new ByteWriter()
  /** Copies follow each other here. It is freed when none of them is left. */
  #shelf = new Uint8Array(0)
  #shelved = 0
  /** The oldest present record that was not read yet. */
  #next: Record | undefined
  /** The order of the latest record that was read. */
  #read = 0
  #count = 0
  #checksum = 0
  #areRecordsWritten = false
  readonly #pasts: ReadonlyArray<Past>
  #pastCount = 0
  /** The rest of a block that was too long for one piece. */
  #rest: Uint8Array | undefined = undefined

  constructor({ blockBytes, first, format, hasRevisions, moment, parts, pasts }: Begun) {
    this.#moment = moment
    this.#pasts = pasts
    this.#blockBytes = blockBytes
    this.#next = first
    const written = format === 2 && parts.length > 0 ? 3 : format
    this.#writer.append(preambleOf(written))
    this.#writer.skip(blockLengthBytes)
    writeMoment(this.#writer, moment)
    if (written > 2) writeAdditions(this.#writer, { isNeeded: format > 2, hasRevisions, parts })
  }

  /** Call this before a record changes or is removed. */
  keep(record: Record): void {
    if (record.order > this.#moment.created || record.order <= this.#read) return
    // The record may be removed, so `#next` moves on.
    if (record === this.#next) this.#next = record.newer
    if (!this.#copies.has(record.order)) this.#copies.add({ order: record.order, bytes: this.#bytesOf(record) })
  }

  /** The next piece, or null at the end. Its bytes are overwritten when the next one is read. */
  next(): Uint8Array | null {
    const rest = this.#rest ?? this.#block()
    if (rest === undefined) return null
    this.#rest = rest.length > pieceBytesMax ? rest.subarray(pieceBytesMax) : undefined
    return rest.subarray(0, pieceBytesMax)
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
    if (this.#areRecordsWritten) return writePast(this.#writer, this.#pasts[this.#pastCount++]!, this.#moment)
    const copy = this.#copies.first
    const living = this.#living()
    if (copy !== undefined && (living === undefined || copy.order <= living.order)) {
      if (copy.order === living?.order) this.#next = living.newer
      this.#advance(copy.order)
      this.#writer.append(copy.bytes)
      this.#copies.remove(copy.order)
    } else if (living !== undefined) {
      this.#next = living.newer
      this.#advance(living.order)
      writeRecord(this.#writer, living, this.#moment)
    } else this.#end()
  }

  /** Records that are younger than the snapshot do not belong to it. */
  #living(): Record | undefined {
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

  // Very many records may end at once, so their copies take no more room than they need.
  #bytesOf(record: Record): Uint8Array {
    this.#copyWriter.length = 0
    writeRecord(this.#copyWriter, record, this.#moment)
    const bytes = this.#copyWriter.since(0)
    if (this.#shelved + bytes.length > this.#shelf.length) {
      this.#shelf = new Uint8Array(Math.max(shelfBytes, bytes.length))
      this.#shelved = 0
    }
    this.#shelf.set(bytes, this.#shelved)
    this.#shelved += bytes.length
    return this.#shelf.subarray(this.#shelved - bytes.length, this.#shelved)
  }
}

const shelfBytes = 65_536
const pieceBytesMax = 262_144
