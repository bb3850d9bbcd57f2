/**
 * Protocol versions. A node omits the messages that a link's version does not support, and logs that once.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue, Result } from "effect"
import { ConnectionEnded } from "../../src/transport/ByteTransport.ts"
import { decodeFrame, encodeFrame, Frame } from "../../src/transport/Frame.ts"
import type { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { ourVersions, versionOf } from "../../src/transport/ProtocolVersions.ts"
import { noKeys } from "./Bytes.ts"
import { n1, n2, tags } from "./Fixture.ts"
import { makeLogs } from "./Logs.ts"
import { memoryHarnessOf, pass } from "./MemoryHarness.ts"
import { numbered } from "./Node.ts"

describe("versionOf", () => {
  it("versionOf returns every supported version, and throws for a newer one", () => {
    for (let number = ourVersions.oldest; number <= ourVersions.newest; number++) assert.isDefined(versionOf(number))
    assert.throws(() => versionOf(ourVersions.newest + 1))
  })
})

describe("version 3", () => {
  const [first, second] = ["11".repeat(32), "22".repeat(32)]

  it("protocol version 3 encodes the Keys frame with fixed bytes", () => {
    const frame = Frame.Keys({ pins: [first, second], isStrict: true })
    const bytes = encodeFrame(frame, versionOf(3))
    assert.strictEqual(Buffer.from(bytes).toString("hex"), `0000004130a06cd30601${first}${second}`)
    assert.deepStrictEqual(decodeFrame(bytes, versionOf(3)), Result.succeed(frame))
    assert.strictEqual(Buffer.from(encodeFrame(noKeys, versionOf(3))).toString("hex"), "000000011783b5790600")
  })

  it("protocol version 2 rejects the Keys frame as an unknown kind", () => {
    const end = decodeFrame(encodeFrame(noKeys, versionOf(3)), versionOf(2))
    assert.deepStrictEqual(end, Result.fail(new ConnectionEnded({ reason: "unknown-kind" })))
  })
})

describe("a message that the link's version does not support", () => {
  const future = { _tag: "Tomorrow" } as unknown as PeerMessage

  it.effect("a message that the link's protocol version lacks is omitted and logged once, and the rest are sent", () =>
    Effect.gen(function*() {
      const logs = makeLogs()
      const harness = yield* memoryHarnessOf(() => ourVersions)
      const a = yield* logs.keep(Effect.orDie(harness.open(n1)))
      const b = yield* Effect.orDie(harness.open(n2))
      yield* pass("100 millis")
      assert.deepStrictEqual([yield* tags(a), yield* tags(b)], [["Connected"], ["Connected"]])
      logs.lines.length = 0
      const sendAll = Effect.gen(function*() {
        yield* a.offer(n2, [numbered(1), future, numbered(2)])
        yield* a.send(n2, [future])
        yield* a.send(n2, [future, numbered(3)])
      })
      yield* logs.keep(sendAll)
      yield* pass(0)
      const received = (yield* Queue.clear(b.events)).map((event) => event._tag === "Received" && event.messages)
      assert.deepStrictEqual(received, [[numbered(1), numbered(2)], [numbered(3)]])
      assert.deepStrictEqual(
        logs.lines.map(({ annotations, message }) => [message, annotations]),
        [["Omitting messages that a peer's protocol version does not support", { peer: n2, kind: "Tomorrow" }]]
      )
    }))
})
