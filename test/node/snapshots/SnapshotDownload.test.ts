/** Tests the download of a snapshot over simulated links, which deliver one chunk after another at a limited rate. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Queue } from "effect"
import { TestClock } from "effect/testing"
import { crc32 } from "node:zlib"
import { download, makeChunkQueue } from "../../../src/node/snapshots/SnapshotDownload.ts"
import { snapshotOf } from "../../raft/support/build.ts"

interface Link {
  readonly roundTripMillis: number
  readonly bytesPerSecond: (atMillis: number) => number
  /** The number of the request that gets no response. */
  readonly lostRequest?: number
}

const mebibyte = 1024 * 1024
const checksum = "c".repeat(64)

/** Downloads `bytes` bytes. Returns the duration, the bytes sent, and the longest time that a chunk took to send. */
const transfer = Effect.fnUntraced(function*(bytes: number, { bytesPerSecond, lostRequest, roundTripMillis }: Link) {
  const [clock, scope, chunks] = [yield* Clock.Clock, yield* Effect.scope, yield* makeChunkQueue]
  const now = () => clock.currentTimeMillisUnsafe()
  let [written, requests, sentBytes, idleAt, chunkMillisMax] = [0, 0, 0, 0, 0]
  const respond = ({ length, offset }: { readonly length: number; readonly offset: number }) => {
    if (++requests === lostRequest) return Effect.void
    const data = new Uint8Array(Math.min(length, bytes - offset))
    const startAt = Math.max(idleAt, now() + roundTripMillis)
    idleAt = startAt + 1000 * data.length / bytesPerSecond(startAt)
    chunkMillisMax = Math.max(chunkMillisMax, idleAt - startAt)
    sentBytes += data.length
    const deliver = Queue.offer(chunks, { _tag: "SnapshotChunk", checksum, offset, crc: crc32(data), bytes: data })
    return Effect.forkIn(Effect.delay(deliver, idleAt - now()), scope, { startImmediately: true })
  }
  const append = (offset: number, data: Uint8Array) =>
    Effect.sync(() => {
      assert.strictEqual(offset, written)
      written += data.length
    })
  const downloading = yield* download(
    { snapshot: snapshotOf(1, 1), bytes, checksum },
    { append, offset: () => written },
    { chunks, now, send: (wanted) => Effect.forEach(wanted, respond, { discard: true }) }
  ).pipe(
    Effect.map(now),
    Effect.forkChild
  )
  yield* TestClock.adjust("10 minutes")
  return { millis: yield* Fiber.join(downloading), sentBytes, chunkMillisMax }
}, Effect.scoped)

describe("A snapshot download", () => {
  it.effect.each([30_000, 125_000, 1_250_000])(
    "a download at %d bytes per second fills the link, sends each byte once, and keeps every chunk short",
    (rate) =>
      Effect.gen(function*() {
        const link = { roundTripMillis: 200, bytesPerSecond: () => rate }
        const { chunkMillisMax, millis, sentBytes } = yield* transfer(20 * rate, link)
        assert.isBelow(millis, 22_000)
        assert.strictEqual(sentBytes, 20 * rate)
        assert.isBelow(chunkMillisMax, 125 + 1000 * 8192 / rate)
      })
  )

  it.effect("a download repeats only probes when the link becomes a hundred times slower", () =>
    Effect.gen(function*() {
      const link = { roundTripMillis: 200, bytesPerSecond: (at: number) => at < 4_000 ? 1_000_000 : 10_000 }
      const { sentBytes } = yield* transfer(4 * mebibyte, link)
      assert.closeTo(sentBytes, 4 * mebibyte, 100)
    }))

  it.effect("a download recovers from a lost request within one timeout", () =>
    Effect.gen(function*() {
      const link = { roundTripMillis: 10, bytesPerSecond: () => 10 * mebibyte, lostRequest: 12 }
      const { millis, sentBytes } = yield* transfer(mebibyte, link)
      assert.closeTo(millis, 1_150, 100)
      assert.isBelow(sentBytes, 1.2 * mebibyte)
    }))

  it.effect("a download over a local network fills the link after a few round trips", () =>
    Effect.gen(function*() {
      const { millis } = yield* transfer(16 * mebibyte, { roundTripMillis: 1, bytesPerSecond: () => 1000 * mebibyte })
      assert.isBelow(millis, 16 + 6)
    }))
})
