/**
 * The input of an HTTP/2 connection that the server has not parsed yet. The DATA frames of urgent streams overtake the
 * rest, so that a lease renewal does not wait behind its client's own backlog.
 *
 * That reordering is valid (RFC 9113): a DATA frame has no compression state, the frames of one stream keep their
 * order, and nothing is inserted into another frame or into a header block.
 */
import { Buffer } from "node:buffer"

export const sliceBytes = 512

/** Further frames keep their position. */
const urgentFramesMax = 4_096

const [prefaceBytes, headerBytes] = [24, 9]
const frameTypes = { data: 0, headers: 1, continuation: 9 }
const endHeadersFlag = 4

/** Follows the frame boundaries in a sequence of chunks. */
class FrameCursor {
  readonly #header = Buffer.alloc(headerBytes)
  #headerLength = 0
  #payloadLeft = prefaceBytes
  #isInHeaderBlock = false

  get isAtBoundary(): boolean {
    return this.#headerLength === 0 && this.#payloadLeft === 0 && !this.#isInHeaderBlock
  }

  /** The stream of the latest frame, or 0 while its header is incomplete. */
  get streamId(): number {
    return this.#headerLength === 0 ? this.#header.readUInt32BE(5) & 0x7fff_ffff : 0
  }

  get isData(): boolean {
    return this.#header[3] === frameTypes.data
  }

  /** Advances to the end of the frame or of the chunk, and returns that position. */
  advance(chunk: Uint8Array, from: number): number {
    let at = from
    if (this.#payloadLeft === 0) {
      while (this.#headerLength < headerBytes && at < chunk.length) this.#header[this.#headerLength++] = chunk[at++]!
      if (this.#headerLength < headerBytes) return at
      const hasHeaders = this.#header[3] === frameTypes.headers || this.#header[3] === frameTypes.continuation
      this.#isInHeaderBlock = hasHeaders && (this.#header[4]! & endHeadersFlag) === 0
      this.#payloadLeft = this.#header.readUIntBE(0, 3)
      this.#headerLength = 0
    }
    const length = Math.min(this.#payloadLeft, chunk.length - at)
    this.#payloadLeft -= length
    return at + length
  }
}

export class InputQueue {
  readonly #urgentStreams = new Set<number>()
  readonly #urgent: Array<{ readonly frame: Uint8Array; readonly after: number }> = []
  readonly #ordinary: Array<Uint8Array> = []
  readonly #input = new FrameCursor()
  readonly #output = new FrameCursor()
  /** Positions in the ordinary input. An urgent stream may have frames before the barrier, which none overtakes. */
  #added = 0
  #taken = 0
  #barrier = 0

  get isEmpty(): boolean {
    return this.#urgent.length + this.#ordinary.length === 0
  }

  get hasUrgentStreams(): boolean {
    return this.#urgentStreams.size > 0
  }

  /** Makes an open stream urgent. Returns a function to call when the stream closes. */
  prioritize(streamId: number): () => void {
    this.#urgentStreams.add(streamId)
    this.#barrier = this.#added
    return () => void this.#urgentStreams.delete(streamId)
  }

  add(chunk: Uint8Array): void {
    const cursor = this.#input
    let from = 0
    for (let end = 0; end < chunk.length;) {
      const [start, startsFrame] = [end, cursor.isAtBoundary]
      end = cursor.advance(chunk, start)
      if (!cursor.isData || !this.#urgentStreams.has(cursor.streamId)) continue
      const isWhole = startsFrame && cursor.isAtBoundary && end - start <= sliceBytes
      if (isWhole && this.#urgent.length < urgentFramesMax) {
        this.#append(chunk.subarray(from, start))
        this.#urgent.push({ frame: chunk.subarray(start, end), after: this.#barrier })
        from = end
      } else this.#barrier = this.#added + end - from
    }
    this.#append(from === 0 ? chunk : chunk.subarray(from))
  }

  /** Removes the next slice. The queue must not be empty. */
  take(): Uint8Array {
    let length = 0
    const isUrgentNext = () => this.#taken + length >= (this.#urgent[0]?.after ?? Infinity) && this.#output.isAtBoundary
    if (isUrgentNext()) return this.#urgent.shift()!.frame
    const first = this.#ordinary[0]!
    const slice = first.length > sliceBytes ? first.subarray(0, sliceBytes) : first
    while (length < slice.length && !isUrgentNext()) length = this.#output.advance(slice, length)
    this.#taken += length
    if (length === first.length) return this.#ordinary.shift()!
    this.#ordinary[0] = first.subarray(length)
    return first.subarray(0, length)
  }

  #append(bytes: Uint8Array): void {
    if (bytes.length > 0) this.#ordinary.push(bytes)
    this.#added += bytes.length
  }
}
