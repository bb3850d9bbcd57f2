/**
 * The framing operator and the handshake reader, on chunks that are split at arbitrary positions.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Result, Stream } from "effect"
import * as Framing from "../../src/net/Framing.ts"

const format = Framing.lengthPrefixed({ headerBytes: 5, lengthOffset: 1, bodyBytesMax: 300 })

const frameOf = (bodyBytes: number): Uint8Array => {
  const frame = Uint8Array.from({ length: 5 + bodyBytes }, (_, at) => at + bodyBytes)
  new DataView(frame.buffer).setUint32(1, bodyBytes)
  return frame
}

const concat = (parts: ReadonlyArray<Uint8Array>): Uint8Array => Uint8Array.from(Buffer.concat(parts))

const chunksOf = (bytes: Uint8Array, size: number): Stream.Stream<Uint8Array> =>
  Stream.range(0, Math.ceil(bytes.length / size) - 1, 1).pipe(Stream.map((n) => bytes.slice(n * size, (n + 1) * size)))

/** Splits a byte stream into frames. Returns the frames, and the error reason if the stream failed. */
const split = Effect.fnUntraced(function*(bytes: Stream.Stream<Uint8Array>) {
  const frames: Array<Uint8Array> = []
  const result = yield* Effect.result(
    Stream.runForEach(Framing.frames(format, Effect.succeed)(bytes), (frame) => Effect.sync(() => frames.push(frame)))
  )
  return { frames, error: Result.isFailure(result) ? result.failure.reason : null }
})

describe("Framing.frames", () => {
  const frames = [3, 0, 300, 1].map(frameOf)

  it.effect.each([1, 2, 3, 4, 5, 7, 64, 304, 305, 306, 1000])(
    "Framing.frames emits the original frames from chunks of %i bytes",
    (size) =>
      Effect.map(split(chunksOf(concat(frames), size)), (result) => {
        assert.deepStrictEqual(result, { frames, error: null })
      })
  )

  it.effect("Framing.frames rejects an oversized frame from its header alone, after emitting earlier frames", () =>
    Effect.gen(function*() {
      const bytes = Stream.concat(Stream.make(concat([frameOf(3), frameOf(301).subarray(0, 5)])), Stream.never)
      assert.deepStrictEqual(yield* split(bytes), { frames: [frameOf(3)], error: "too-long" })
    }))

  it.effect.each([1, 5, 7])(
    "Framing.frames fails if the input ends after %i bytes of a frame",
    (length) =>
      Effect.gen(function*() {
        const bytes = Stream.make(frameOf(1), frameOf(3).subarray(0, length))
        assert.deepStrictEqual(yield* split(bytes), { frames: [frameOf(1)], error: "truncated" })
      })
  )

  it.effect("Framing.frames does not pull more input while a complete frame is buffered", () =>
    Effect.gen(function*() {
      let pulls = 0
      const bytes = Stream.fromEffectRepeat(Effect.sync(() => (pulls += 1, concat(frames))))
      yield* Stream.runDrain(Stream.take(Framing.frames(format, Effect.succeed)(bytes), frames.length))
      assert.strictEqual(pulls, 1)
    }))
})

describe("FrameReader", () => {
  const readerOf = (...chunks: ReadonlyArray<Uint8Array>) =>
    Effect.map(Stream.toPull(Stream.make(...chunks)), (pull) => new Framing.FrameReader<never>(pull))

  it.effect("FrameReader reads one frame per format and leaves the following bytes in `remaining`", () =>
    Effect.gen(function*() {
      const reader = yield* readerOf(concat([Uint8Array.of(8, 9), frameOf(2), Uint8Array.of(1)]), Uint8Array.of(2))
      assert.deepStrictEqual(yield* reader.next(() => Result.succeed(2)), Uint8Array.of(8, 9))
      assert.deepStrictEqual(yield* reader.next(format), frameOf(2))
      assert.deepStrictEqual(concat(yield* Stream.runCollect(reader.remaining)), Uint8Array.of(1, 2))
    }))

  it.effect("FrameReader.next ends with Done if the input ends between frames", () =>
    Effect.gen(function*() {
      const reader = yield* readerOf(frameOf(2))
      yield* reader.next(format)
      assert.isTrue(Cause.isDone(yield* Effect.flip(reader.next(format))))
    }))
})
