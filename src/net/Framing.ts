/**
 * Splits a stream of bytes into frames, regardless of chunk boundaries. Every binary protocol uses this module and
 * supplies only a `FrameFormat`.
 *
 * An invalid frame header fails the stream immediately, after all earlier frames have been emitted. An incomplete frame
 * uses at most about twice the memory of the bytes received, regardless of its declared length. No input is read while
 * a complete frame is buffered, so a slow consumer applies backpressure.
 */
import { Array as Arr, Data, Effect, Pull, Result, Stream } from "effect"

/**
 * Returns the length of the first frame in `buffered`, including the header. If the header is incomplete, returns the
 * number of bytes needed to determine the length.
 */
export type FrameFormat<E> = (buffered: Uint8Array) => Result.Result<number, E>

/** A frame exceeds the size limit (`too-long`), or the input ended in the middle of a frame (`truncated`). */
export class FramingError extends Data.TaggedError("FramingError")<{ readonly reason: "too-long" | "truncated" }> {}

/** A source of byte chunks, which signals the end of input with `Cause.Done`. */
export type BytePull<E> = Pull.Pull<Arr.NonEmptyReadonlyArray<Uint8Array>, E>

/** A frame format whose header contains the body length as a big-endian 32-bit integer at `lengthOffset`. */
export const lengthPrefixed =
  ({ bodyBytesMax, headerBytes, lengthOffset = 0 }: {
    readonly headerBytes: number
    readonly bodyBytesMax: number
    readonly lengthOffset?: number
  }): FrameFormat<FramingError> =>
  (buffered) => {
    if (buffered.length < headerBytes) return Result.succeed(headerBytes)
    const bodyBytes = uint32At(buffered, lengthOffset)
    return bodyBytes > bodyBytesMax
      ? Result.fail(new FramingError({ reason: "too-long" }))
      : Result.succeed(headerBytes + bodyBytes)
  }

export const uint32At = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!) >>> 0

/**
 * Splits the bytes into frames and emits each frame's decoded value. `decode` receives the frame with its header, as a
 * view of the received bytes. The format must not yield empty frames.
 *
 * Both steps share one stage, because most reads deliver one small frame, and a second stage would cost more than the
 * decoding itself.
 */
export const frames =
  <F, A, D>(format: FrameFormat<F>, decode: (frame: Uint8Array) => Effect.Effect<A, D>) =>
  <E, R>(bytes: Stream.Stream<Uint8Array, E, R>): Stream.Stream<A, E | F | D | FramingError, R> => {
    const emit = (frame: Uint8Array) => Effect.mapEager(decode(frame), Arr.of)
    return Stream.transformPull(bytes, (pull) => Effect.sync(() => new FrameReader<E>(pull).nextWith(format, emit)))
  }

/** Reads frames one at a time, for a handshake in which each step has its own format. */
export class FrameReader<E> {
  readonly #pull: BytePull<E>
  readonly #buffer = new ByteBuffer()

  constructor(pull: BytePull<E>) {
    this.#pull = pull
  }

  /** Reads the next frame. Ends with `Cause.Done` if the input ends before the frame's first byte. */
  next<F>(format: FrameFormat<F>): Pull.Pull<Uint8Array, E | F | FramingError> {
    return this.nextWith(format, Effect.succeed)
  }

  /** Waits until at least one frame is complete, and returns up to `countMax` frames. */
  read<F>(format: FrameFormat<F>, countMax: number): BytePull<E | F | FramingError> {
    const buffer = this.#buffer
    return this.nextWith(format, (first) => {
      const complete = Arr.of(first)
      while (complete.length < countMax) {
        const length = format(buffer.bytes)
        if (Result.isFailure(length) || length.success > buffer.bytes.length) break
        complete.push(buffer.take(length.success))
      }
      return Effect.succeed(complete)
    })
  }

  /** Waits until a frame is complete, and continues with `onFrame`. Each run of the effect reads one frame. */
  nextWith<F, A, D>(
    format: FrameFormat<F>,
    onFrame: (frame: Uint8Array) => Effect.Effect<A, D>
  ): Pull.Pull<A, E | F | D | FramingError> {
    const buffer = this.#buffer
    const split = (): Pull.Pull<A, E | F | D | FramingError> => {
      const length = format(buffer.bytes)
      if (Result.isFailure(length)) return Effect.fail(length.failure)
      return length.success > buffer.bytes.length ? refill : onFrame(buffer.take(length.success))
    }
    const refill: Pull.Pull<A, E | F | D | FramingError> = Effect.matchCauseEffect(this.#pull, {
      onSuccess: (chunks) => {
        for (const chunk of chunks) buffer.append(chunk)
        return split()
      },
      onFailure: (cause): Pull.Pull<never, E | FramingError> =>
        Pull.isDoneCause(cause) && buffer.bytes.length > 0
          ? Effect.fail(new FramingError({ reason: "truncated" }))
          : Effect.failCause(cause)
    })
    return Effect.suspend(split)
  }

  /** Removes and returns the bytes that were received after the last frame. */
  takeBuffered(): Uint8Array {
    return this.#buffer.take(this.#buffer.bytes.length)
  }

  /** The rest of the input, starting with the buffered bytes. */
  get remaining(): Stream.Stream<Uint8Array, E> {
    const pull: BytePull<E> = Effect.suspend(() =>
      this.#buffer.bytes.length === 0 ? this.#pull : Effect.succeed(Arr.of(this.takeBuffered()))
    )
    return Stream.fromPull(Effect.succeed(pull))
  }
}

const noBytes: Uint8Array = new Uint8Array(0)

/** A FIFO byte buffer. Consumed bytes are never overwritten, so frames can refer to them without copying. */
class ByteBuffer {
  bytes = noBytes
  /** The free capacity after `bytes`. Zero while `bytes` is a caller's chunk, which must not be written to. */
  #spare = 0

  append(chunk: Uint8Array): void {
    const { length } = this.bytes
    if (length === 0) return this.#set(chunk, 0)
    if (this.#spare < chunk.length) this.#grow(length + chunk.length)
    const extended = new Uint8Array(this.bytes.buffer, this.bytes.byteOffset, length + chunk.length)
    extended.set(chunk, length)
    this.#set(extended, this.#spare - chunk.length)
  }

  take(length: number): Uint8Array {
    const { bytes } = this
    this.bytes = length === bytes.length ? noBytes : bytes.subarray(length)
    return length === bytes.length ? bytes : bytes.subarray(0, length)
  }

  // Doubling the capacity keeps the cost of copying linear, even for one-byte chunks.
  #grow(needed: number): void {
    const larger = new Uint8Array(2 * needed)
    larger.set(this.bytes)
    this.#set(larger.subarray(0, this.bytes.length), larger.length - this.bytes.length)
  }

  #set(bytes: Uint8Array, spare: number): void {
    this.bytes = bytes
    this.#spare = spare
  }
}
