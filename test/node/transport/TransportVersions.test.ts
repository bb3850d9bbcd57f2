/**
 * The versions of the protocol: a node does not send messages that the version of a link lacks, and logs that once.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue, Result } from "effect"
import type { PeerMessage } from "../../../src/node/peers/PeerMessage.ts"
import { decodeFrame, encodeFrame, Frame } from "../../../src/node/transport/Frame.ts"
import { ConnectionEnded } from "../../../src/node/transport/Medium.ts"
import { ourVersions, versionOf } from "../../../src/node/transport/Protocol.ts"
import { noKeys } from "./Bytes.ts"
import { makeLogs } from "./Logs.ts"
import { memoryGroundOf, pass } from "./MemoryGround.ts"
import { numbered } from "./Node.ts"
import { n1, n2, tags } from "./Stage.ts"

describe("the version of today", () => {
  it("is known to this release, and so are all before it", () => {
    for (let number = ourVersions.oldest; number <= ourVersions.newest; number++) assert.isDefined(versionOf(number))
    assert.throws(() => versionOf(ourVersions.newest + 1))
  })
})

describe("version 3", () => {
  const [first, second] = ["11".repeat(32), "22".repeat(32)]

  it("names cluster keys in bytes that stay", () => {
    const frame = Frame.Keys({ pins: [first, second], isStrict: true })
    const bytes = encodeFrame(frame, versionOf(3))
    assert.strictEqual(Buffer.from(bytes).toString("hex"), `0000004130a06cd30601${first}${second}`)
    assert.deepStrictEqual(decodeFrame(bytes, versionOf(3)), Result.succeed(frame))
    assert.strictEqual(Buffer.from(encodeFrame(noKeys, versionOf(3))).toString("hex"), "000000011783b5790600")
  })

  it("alone has a word for them", () => {
    const end = decodeFrame(encodeFrame(noKeys, versionOf(3)), versionOf(2))
    assert.deepStrictEqual(end, Result.fail(new ConnectionEnded({ reason: "unknown-kind" })))
  })
})

describe("a message that an older peer does not know", () => {
  const ofTomorrow = { _tag: "Tomorrow" } as unknown as PeerMessage

  it.effect("is left out, the others are said in order, and the log has one line", () =>
    Effect.gen(function*() {
      const logs = makeLogs()
      const ground = yield* memoryGroundOf(() => ourVersions)
      const a = yield* logs.keep(Effect.orDie(ground.open(n1)))
      const b = yield* Effect.orDie(ground.open(n2))
      yield* pass("100 millis")
      assert.deepStrictEqual([yield* tags(a), yield* tags(b)], [["Connected"], ["Connected"]])
      logs.lines.length = 0
      const saying = Effect.gen(function*() {
        yield* a.offer(n2, [numbered(1), ofTomorrow, numbered(2)])
        yield* a.send(n2, [ofTomorrow])
        yield* a.send(n2, [ofTomorrow, numbered(3)])
      })
      yield* logs.keep(saying)
      yield* pass(0)
      const heard = (yield* Queue.clear(b.events)).map((event) => event._tag === "Received" && event.messages)
      assert.deepStrictEqual(heard, [[numbered(1), numbered(2)], [numbered(3)]])
      assert.deepStrictEqual(
        logs.lines.map(({ annotations, message }) => [message, annotations]),
        [["Omitting messages that a peer's protocol version does not support", { peer: n2, kind: "Tomorrow" }]]
      )
    }))
})
