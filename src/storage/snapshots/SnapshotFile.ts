/**
 * Encodes, reads and verifies the snapshot format, which is the same on disk, on the wire and in backups: a header,
 * checksummed blocks, and a trailer with the SHA-256 of everything before it. Reading needs no running node.
 *
 *     magic 8 | version 4 | header length 4 | header (JSON) | CRC-32 4      numbers are big-endian
 *     ( block length 4 | CRC-32 4 | block )*
 *     0 4 | SHA-256 of all preceding bytes 32
 *
 * Every later version keeps the position of the version field and the checksum over the header.
 */
import { Effect, Option, Schema, Stream } from "effect"
import { createHash } from "node:crypto"
import { crc32 } from "node:zlib"
import { Snapshot } from "../../raft/SnapshotMetadata.ts"
import type { SnapshotStoreError, StoredSnapshot } from "../SnapshotStore.ts"
import type { DiskFile } from "./Disk.ts"
import { corruptFile, failure } from "./SnapshotErrors.ts"

/** The snapshot file format. Increment it for any change that an older release cannot read. */
const formatVersion = 1

const magic: Uint8Array = Uint8Array.from("HOLDSNAP", (letter) => letter.charCodeAt(0))

/** The sizes of the file prefix (magic, version, header length), a checksum, a block prefix, and the trailer. */
const [startBytes, checksumBytes, blockStartBytes, endBytes] = [16, 4, 8, 36]

/** The size limits of the header and of a block. A file that declares a larger size is rejected before allocation. */
const [headerBytesMax, blockBytesMax] = [1_048_576, 16_777_216]

export const Header = Schema.Struct({
  snapshot: Snapshot,
  /** The release that wrote the file. */
  release: Schema.String
})
export type Header = typeof Header.Type

const encodeHeader = Schema.encodeSync(Schema.fromJsonString(Header))

const uint32 = (...numbers: ReadonlyArray<number>): Uint8Array => {
  const view = new DataView(new ArrayBuffer(4 * numbers.length))
  numbers.forEach((number, at) => view.setUint32(4 * at, number))
  return new Uint8Array(view.buffer)
}

export interface Encoder {
  readonly header: (header: Header) => Uint8Array
  /** Encodes a block. The next call overwrites the returned bytes. */
  readonly block: (bytes: Uint8Array) => Uint8Array
  readonly end: () => Uint8Array
  /** The SHA-256 of all bytes returned so far, in hex. */
  readonly checksum: () => string
}

/** Encodes one snapshot: the header, the blocks and the trailer. An empty block produces no bytes. */
export const makeEncoder = (): Encoder => {
  const hash = createHash("sha256")
  // All blocks share one buffer. Allocating one per block would trigger garbage collections between them.
  let buffer = Buffer.alloc(0)
  const hashed = (...parts: ReadonlyArray<Uint8Array>): Uint8Array => {
    const bytes = Buffer.concat(parts)
    hash.update(bytes)
    return bytes
  }
  return {
    header: (header) => {
      const json = new TextEncoder().encode(encodeHeader(header))
      const start = Buffer.concat([magic, uint32(formatVersion, json.length), json])
      return hashed(start, uint32(crc32(start)))
    },
    block: (bytes) => {
      if (bytes.length > blockBytesMax) throw new Error(`Snapshot block is too large: ${bytes.length} bytes`)
      if (bytes.length === 0) return bytes
      const length = blockStartBytes + bytes.length
      if (buffer.length < length) buffer = Buffer.allocUnsafeSlow(length)
      buffer.writeUInt32BE(bytes.length, 0)
      buffer.writeUInt32BE(crc32(bytes), 4)
      buffer.set(bytes, blockStartBytes)
      const block = buffer.subarray(0, length)
      hash.update(block)
      return block
    },
    end: () => {
      const zero = hashed(uint32(0))
      return Buffer.concat([zero, hashed(hash.copy().digest())])
    },
    checksum: () => hash.copy().digest("hex")
  }
}

/** The file to read, and the remedy to suggest if it is corrupt. */
export interface Source extends Pick<DiskFile, "path" | "bytes" | "read"> {
  readonly advice: string
}

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

/** Reads exactly `length` bytes, or fails because the file is truncated. */
const readExactly = Effect.fnUntraced(function*(source: Source, offset: number, length: number) {
  const bytes = yield* source.read(offset, length)
  if (bytes.length === length) return bytes
  return yield* corruptFile(source, `it is truncated at byte ${offset + bytes.length}`)
})

const decodeHeader = Schema.decodeOption(Schema.fromJsonString(Header))

/** Reads and verifies the header. Also returns the offset of the first block. */
export const readHeader = Effect.fnUntraced(function*(source: Source) {
  const start = yield* readExactly(source, 0, startBytes)
  if (Buffer.compare(start.subarray(0, magic.length), magic) !== 0) {
    return yield* corruptFile(source, "it is not a Holdfast snapshot")
  }
  const version = viewOf(start).getUint32(8)
  const length = viewOf(start).getUint32(12)
  if (length > headerBytesMax) return yield* corruptFile(source, `its header has ${length} bytes`)
  const rest = yield* readExactly(source, startBytes, length + checksumBytes)
  const json = rest.subarray(0, length)
  if (viewOf(rest).getUint32(length) !== crc32(json, crc32(start))) {
    return yield* corruptFile(source, "its header has a wrong checksum")
  }
  const header = decodeHeader(new TextDecoder().decode(json))
  if (version === formatVersion && Option.isSome(header)) {
    return { header: header.value, offset: startBytes + length + checksumBytes }
  }
  const known = `it has format ${version}, but this release supports format ${formatVersion}`
  return yield* failure("unsupported-version", source.path, known)
})

/** Streams and verifies the blocks. If `expected` is given, the file's size and checksum must match it. */
export const readBlocks = (source: Source, expected?: StoredSnapshot): Stream.Stream<Uint8Array, SnapshotStoreError> =>
  Stream.unwrap(Effect.gen(function*() {
    if (expected !== undefined && source.bytes() !== expected.bytes) {
      return yield* corruptFile(source, `it has ${source.bytes()} bytes, but should have ${expected.bytes}`)
    }
    const { offset } = yield* readHeader(source)
    const hash = createHash("sha256").update(yield* source.read(0, offset))
    return Stream.unfold(offset, (at) => readNext(source, at, hash, expected))
  }))

type Hash = ReturnType<typeof createHash>

/** Reads the block at an offset, and returns it with the next offset. Returns undefined at a valid trailer. */
const readNext = Effect.fnUntraced(function*(source: Source, at: number, hash: Hash, expected?: StoredSnapshot) {
  const start = yield* readExactly(source, at, blockStartBytes)
  const length = viewOf(start).getUint32(0)
  if (length === 0) return yield* checkEnd(source, at, hash, expected)
  if (length > blockBytesMax) return yield* corruptFile(source, `at byte ${at} it claims a block of ${length} bytes`)
  const block = yield* readExactly(source, at + blockStartBytes, length)
  const [checksum, computed] = [viewOf(start).getUint32(4), crc32(block)]
  if (checksum !== computed) {
    return yield* corruptFile(
      source,
      `the block at byte ${at} has checksum ${checksum}, but its contents give ${computed}`
    )
  }
  hash.update(start).update(block)
  return [block, at + blockStartBytes + length] as const
})

const checkEnd = Effect.fnUntraced(function*(source: Source, at: number, hash: Hash, expected?: StoredSnapshot) {
  const end = yield* readExactly(source, at, endBytes)
  hash.update(end.subarray(0, 4))
  const recorded = end.subarray(4)
  if (Buffer.compare(recorded, hash.copy().digest()) !== 0) {
    return yield* corruptFile(source, "its contents do not match the recorded SHA-256")
  }
  if (source.bytes() !== at + endBytes) {
    return yield* corruptFile(source, `it has trailing data after byte ${at + endBytes}`)
  }
  const checksum = hash.update(recorded).digest("hex")
  if (expected !== undefined && checksum !== expected.checksum) {
    return yield* corruptFile(source, `it has the SHA-256 ${checksum}, but should have ${expected.checksum}`)
  }
  return undefined
})
