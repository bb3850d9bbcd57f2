/**
 * The frames of the client stream protocol, read from chunks that are split at arbitrary positions.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { frameBodies, framed, keepAliveFrame } from "../../src/api/rpc/Wire.ts"

const bodies = [Uint8Array.of(1, 2, 3), new Uint8Array(0), new Uint8Array(300).fill(7), Uint8Array.of(9)]

const bytes = Uint8Array.from(Buffer.concat(bodies.map(framed)))

const read = (bodyBytesMax: number, ...chunks: ReadonlyArray<Uint8Array>) =>
  Stream.runCollect(frameBodies(bodyBytesMax, Effect.succeed)(Stream.make(...chunks)))

describe("frameBodies", () => {
  it.effect.each([1, 2, 3, 4, 5, 7, 64, 303, 304, 305, 1000])(
    "frameBodies emits the bodies from chunks of %i bytes",
    (size) =>
      Effect.gen(function*() {
        const count = Math.ceil(bytes.length / size)
        const chunks = Array.from({ length: count }, (_, n) => bytes.subarray(n * size, (n + 1) * size))
        assert.deepStrictEqual(yield* read(300, ...chunks), bodies)
      })
  )

  it.effect("frameBodies emits an empty body for a keep-alive", () =>
    Effect.map(read(0, keepAliveFrame), (all) => assert.deepStrictEqual(all, [new Uint8Array(0)])))

  it.effect("frameBodies rejects an oversized frame from its length alone", () =>
    Effect.gen(function*() {
      assert.strictEqual((yield* Effect.flip(read(300, Uint8Array.of(0, 0, 1, 44)))).reason, "truncated")
      assert.strictEqual((yield* Effect.flip(read(300, Uint8Array.of(0, 0, 1, 45)))).reason, "too-long")
    }))
})
