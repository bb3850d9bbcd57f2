/**
 * The peer wire format. Preambles and frames survive arbitrary chunking, and invalid input is never accepted as a
 * frame.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result, Scheduler, Schema, Stream } from "effect"
import { crc32 } from "node:zlib"
import type { EndReason } from "../../src/transport/ByteTransport.ts"
import { Connection } from "../../src/transport/Connection.ts"
import { bodyBytesMax, encodeFrame, Frame, frameHeaderBytes, smallBodyBytesMax } from "../../src/transport/Frame.ts"
import { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { agree, encodePreamble, type Versions } from "../../src/transport/Preamble.ts"
import { Hello, Refusal } from "../../src/transport/Transport.ts"

const vote = PeerMessage.cases.Raft.make({
  message: { _tag: "Vote", term: 3, preVote: false, granted: true } as never
})
const votes = Frame.Messages({ messages: [vote] })

/** A connection that receives these chunks and then nothing more. */
const connectionOf = (chunks: Iterable<Uint8Array>): Connection => {
  const iterator = chunks[Symbol.iterator]()
  const pull = Effect.suspend(() => {
    const next = iterator.next()
    return next.done ? Effect.never : Effect.succeed([next.value])
  })
  const connection = Effect.runSync(Effect.scoped(Connection.open(Effect.succeed({ pull } as never))))
  return connection
}

/** Runs an effect synchronously. Returns null if it waits for more input. */
const poll = <A, E>(effect: Effect.Effect<A, E>): Result.Result<A, E> | null => {
  const fiber = Effect.runFork(Effect.provideService(Effect.result(effect), Scheduler.PreventSchedulerYield, true))
  const exit = fiber.pollUnsafe()
  return exit === undefined ? null : Effect.runSync(exit)
}

/** The frames that a connection emits for these chunks, and the reason if it ended. */
const readAll = (chunks: Iterable<Uint8Array>, longest = bodyBytesMax) => {
  const frames: Array<Frame> = []
  const stream = connectionOf(chunks).frames(longest)
  const result = poll(Stream.runForEach(stream, (frame) => Effect.sync(() => frames.push(frame))))
  return { frames, end: result !== null && Result.isFailure(result) ? result.failure.reason : null }
}

const framesOf = (chunks: Iterable<Uint8Array>) => {
  const { end, frames } = readAll(chunks)
  assert.isNull(end)
  return frames
}

/** Builds an arbitrary frame with a correct checksum, so that only its other parts can be invalid. */
const forge = (kind: number, body: Uint8Array, length = body.length): Uint8Array => {
  const bytes = new Uint8Array(frameHeaderBytes + body.length)
  const view = new DataView(bytes.buffer)
  bytes[8] = kind
  bytes.set(body, frameHeaderBytes)
  view.setUint32(0, length)
  view.setUint32(4, crc32(bytes.subarray(8)))
  return bytes
}

const AnyFrame = Schema.Union([
  Schema.TaggedStruct("Hello", { hello: Hello }),
  Schema.TaggedStruct("Refusal", { refusal: Refusal }),
  Schema.TaggedStruct("Ready", {}),
  Schema.TaggedStruct("KeepAlive", {}),
  Schema.TaggedStruct("Messages", { messages: Schema.Array(PeerMessage) })
])

// UTF-8 cannot encode a lone surrogate. JSON shows one as an escape sequence.
const isWritable = (frame: typeof AnyFrame.Type): boolean => !/\\ud[89a-f]/.test(JSON.stringify(frame))

describe("a frame", () => {
  it.prop("a frame survives a round trip with any content", { frame: AnyFrame }, ({ frame }) => {
    if (isWritable(frame)) assert.deepStrictEqual(framesOf([encodeFrame(frame)]), [frame])
  })

  it("the Keys frame has a fixed layout, and unknown flags in it are ignored", () => {
    const pins = ["ab".repeat(32), "01".repeat(32)]
    const body = Buffer.from(`01${pins.join("")}`, "hex")
    assert.deepStrictEqual(Buffer.from(encodeFrame(Frame.Keys({ pins, isStrict: true }))), Buffer.from(forge(6, body)))
    assert.deepStrictEqual(framesOf([forge(6, body)]), [Frame.Keys({ pins, isStrict: true })])
    assert.deepStrictEqual(framesOf([forge(6, Uint8Array.of(0xfe))]), [Frame.Keys({ pins: [], isStrict: false })])
  })

  it("a frame decodes the same when split at any position", () => {
    const bytes = encodeFrame(votes)
    for (let at = 0; at <= bytes.length; at++) {
      assert.deepStrictEqual(framesOf([bytes.subarray(0, at), bytes.subarray(at)]), [votes])
    }
  })

  it.prop(
    "a frame decodes the same in a sequence of frames with arbitrary chunk sizes",
    { frames: Schema.Array(AnyFrame), sizes: Schema.Array(Schema.Int) },
    ({ frames: all, sizes }) => {
      const frames = all.filter(isWritable)
      const bytes = Buffer.concat(frames.map(encodeFrame))
      const chunks: Array<Uint8Array> = []
      for (let at = 0, n = 0; at < bytes.length; n++) {
        const size = 1 + Math.abs(sizes[n % sizes.length] ?? 0) % 97
        chunks.push(bytes.subarray(at, at += size))
      }
      assert.deepStrictEqual(framesOf(chunks), frames)
    }
  )

  it("a frame does not change when its receive buffer is overwritten", () => {
    const command = new Uint8Array([1, 2, 3, 4])
    const frame = Frame.Messages({ messages: [PeerMessage.cases.Propose.make({ request: "r", command })] })
    const bytes = Uint8Array.from(encodeFrame(frame))
    const [read] = framesOf([bytes])
    bytes.fill(0xff)
    assert.deepStrictEqual(read, frame)
  })

  it("a frame with any single bit flipped never decodes as another frame", () => {
    const bytes = encodeFrame(votes)
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const corrupt = Uint8Array.from(bytes)
      corrupt[bit >> 3]! ^= 1 << (bit & 7)
      const { end, frames } = readAll([corrupt])
      assert.deepStrictEqual(frames, [], `bit ${bit}`)
      // If the length has grown, the reader waits for the rest.
      assert.oneOf(end, bit < 32 ? ["malformed", "too-long", null] : ["malformed"], `bit ${bit}`)
    }
  })
})

describe("Invalid input to the frame stream", () => {
  const cases: ReadonlyArray<readonly [string, Uint8Array, EndReason]> = [
    ["a length of 4 GiB", forge(5, new Uint8Array(0), 0xffff_ffff), "too-long"],
    ["a body one byte too long", forge(5, new Uint8Array(0), bodyBytesMax + 1), "too-long"],
    ["an unknown kind", forge(7, new Uint8Array(0)), "unknown-kind"],
    ["a truncated pin", forge(6, new Uint8Array(17)), "malformed"],
    ["kind 0", forge(0, new Uint8Array(0)), "unknown-kind"],
    ["a hello with a random body", forge(1, new Uint8Array([0x20, 1, 2, 3])), "malformed"],
    ["messages with a random body", forge(5, new Uint8Array(40).fill(0xee)), "malformed"],
    ["messages with an empty body", forge(5, new Uint8Array(0)), "malformed"],
    ["a keep-alive with a body", forge(4, new Uint8Array(1)), "malformed"],
    ["a Ready frame with a body", forge(3, new Uint8Array(1)), "malformed"],
    ["another frame as the body of messages", forge(5, encodeFrame(Frame.Ready())), "malformed"]
  ]

  it.each(cases)("the frame stream rejects %s", (_, bytes, reason) => {
    assert.deepStrictEqual(readAll([bytes]), { frames: [], end: reason })
  })

  it("the frame stream still emits the frames before the invalid one", () => {
    const { end, frames } = readAll([Buffer.concat([encodeFrame(votes), forge(9, new Uint8Array(0))])])
    assert.deepStrictEqual({ frames, end }, { frames: [votes], end: "unknown-kind" })
  })

  it("the frame stream applies the reader's size limit, which is smaller during the handshake", () => {
    const length = forge(1, new Uint8Array(0), smallBodyBytesMax + 1)
    assert.strictEqual(readAll([length], smallBodyBytesMax).end, "too-long")
    assert.isNull(readAll([length]).end)
  })

  it.prop(
    "the frame stream fails or waits on random bytes, and emits no frame",
    { bytes: Schema.Uint8Array },
    ({ bytes }) => {
      const { end, frames } = readAll([bytes])
      assert.deepStrictEqual(frames, [])
      assert.oneOf(end, ["too-long", "malformed", "unknown-kind", null])
    },
    { arbitrary: { runs: 500 } }
  )

  it.prop(
    "a random frame body with a correct checksum is either rejected or decodes to an encodable frame",
    { kind: Schema.Int, body: Schema.Uint8Array },
    ({ body, kind }) => {
      const { end, frames } = readAll([forge(1 + Math.abs(kind) % 5, body)])
      assert.oneOf(end, ["malformed", null])
      for (const frame of frames) assert.isAbove(encodeFrame(frame).length, 0)
    }
  )

  it("a corrupt message with a correct checksum causes no error other than malformed", () => {
    const entries = Array.from({ length: 20 }, (_, n) => ({
      index: n + 1,
      term: 1,
      time: n,
      payload: { _tag: "Command", bytes: new Uint8Array(n) }
    }))
    const append = {
      _tag: "AppendEntries",
      term: 1,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries,
      leaderCommit: 0,
      round: 0
    }
    const messages = [vote, PeerMessage.cases.Raft.make({ message: append as never })]
    const body = encodeFrame(Frame.Messages({ messages })).subarray(frameHeaderBytes)
    for (let at = 0; at < body.length; at++) {
      for (const value of [0, 0x7f, 0xff]) {
        const corrupt = Uint8Array.from(body)
        corrupt[at] = value
        assert.oneOf(readAll([forge(5, corrupt)]).end, ["malformed", null], `byte ${at} = ${value}`)
      }
    }
  })
})

describe("an incomplete frame", () => {
  it("an incomplete frame uses memory in proportion to the bytes received, not to its declared length", () => {
    const before = process.memoryUsage().arrayBuffers
    const start = forge(5, new Uint8Array(100), bodyBytesMax)
    const readers = Array.from({ length: 200 }, () => {
      const connection = connectionOf([start.subarray(0, 50), start.subarray(50)])
      return Effect.runFork(Stream.runDrain(connection.frames(bodyBytesMax)))
    })
    assert.isBelow(process.memoryUsage().arrayBuffers - before, bodyBytesMax)
    assert.isTrue(readers.every((reader) => reader.pollUnsafe() === undefined))
  })

  it("a 512 KiB frame is reassembled from single bytes in linear time", () => {
    const messages = [PeerMessage.cases.Propose.make({ request: "r", command: new Uint8Array(512 * 1024) })]
    const bytes = encodeFrame(Frame.Messages({ messages }))
    const byteByByte = function*() {
      for (let at = 0; at < bytes.length; at++) yield bytes.subarray(at, at + 1)
    }
    assert.lengthOf(framesOf(byteByByte()), 1)
  })
})

describe("the preamble", () => {
  const read = (...chunks: ReadonlyArray<Uint8Array>) => poll(connectionOf(chunks).readPreamble())
  const preamble = (versions: Versions) => read(encodePreamble(versions))!

  it("the preamble has a fixed layout", () => {
    const hex = Buffer.from(encodePreamble({ oldest: 1, newest: 258 })).toString("hex")
    assert.strictEqual(hex, "484f4c444641535400010102")
  })

  it.prop("the preamble survives a round trip", { a: Schema.Int, b: Schema.Int }, ({ a, b }) => {
    const [oldest = 0, newest = 0] = [Math.abs(a) % 65536, Math.abs(b) % 65536].toSorted((x, y) => x - y)
    assert.deepStrictEqual(preamble({ oldest, newest }), Result.succeed({ oldest, newest }))
  })

  it("the preamble is rejected if its version range is empty", () => {
    assert.isTrue(Result.isFailure(preamble({ oldest: 3, newest: 2 })))
  })

  it("the preamble can arrive byte by byte, and is rejected at the first wrong byte", () => {
    const bytes = [...encodePreamble({ oldest: 1, newest: 1 })].map((byte) => Uint8Array.of(byte))
    for (let count = 1; count < bytes.length; count++) assert.isNull(read(...bytes.slice(0, count)))
    assert.deepStrictEqual(read(...bytes), Result.succeed({ oldest: 1, newest: 1 }))
    const head = read(new TextEncoder().encode("G"))!
    assert.strictEqual(Result.isFailure(head) && head.failure.reason, "not-holdfast")
  })

  it("version negotiation picks the newest version that both sides support", () => {
    assert.strictEqual(agree({ oldest: 1, newest: 3 }, { oldest: 2, newest: 5 }), 3)
    assert.strictEqual(agree({ oldest: 2, newest: 5 }, { oldest: 1, newest: 2 }), 2)
    assert.isNull(agree({ oldest: 1, newest: 1 }, { oldest: 2, newest: 2 }))
  })
})
