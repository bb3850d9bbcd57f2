/**
 * Protocol violations by a fake peer. The transport closes that connection, logs one warning, and keeps all other
 * links.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { crc32 } from "node:zlib"
import type { NodeId } from "../../src/raft/Membership.ts"
import { encodeFrame, Frame } from "../../src/transport/Frame.ts"
import { opening } from "./Bytes.ts"
import { dial } from "./FakePeer.ts"
import { endOf, endOfLink, expectUndisturbed, link, makeFixture, n1, n2, tags } from "./Fixture.ts"
import { pass } from "./MemoryHarness.ts"
import { helloOf, numbered } from "./Node.ts"

const preamble = opening
const hello = (nodeId: NodeId) => encodeFrame(Frame.Hello({ hello: helloOf(nodeId, "fake") }))
const votes = encodeFrame(Frame.Messages({ messages: [numbered(1)] }))
const ready = encodeFrame(Frame.Ready())
const keepAlive = encodeFrame(Frame.KeepAlive())
const refusal = encodeFrame(Frame.Refusal({ refusal: { reason: "unknown-node", message: "no" } }))

const changed = (bytes: Uint8Array, at: number, value: number): Uint8Array => {
  const copy = Uint8Array.from(bytes)
  copy[at] = value
  return copy
}

const crcOf = (kind: number): ReadonlyArray<number> => {
  const crc = crc32(Uint8Array.of(kind))
  return [crc >>> 24, (crc >>> 16) & 0xff, (crc >>> 8) & 0xff, crc & 0xff]
}

const giant = changed(votes, 0, 0xff)
const corrupt = changed(votes, votes.length - 1, 0x55)
const noKind = Uint8Array.from([0, 0, 0, 0, ...crcOf(77), 77])

describe("a connection that is not yet admitted", () => {
  const cases: ReadonlyArray<readonly [string, ReadonlyArray<Uint8Array>, string]> = [
    [
      "uses another protocol",
      [new TextEncoder().encode("GET / HTTP/1.1\r\n\r\n")],
      "not the Holdfast peer protocol"
    ],
    ["sends a wrong first byte", [Uint8Array.of(0x47)], "not the Holdfast peer protocol"],
    ["sends messages before its hello", [preamble, votes], "unexpected frame"],
    ["sends a keep-alive before its hello", [preamble, keepAlive], "unexpected frame"],
    ["sends Ready before its hello", [preamble, ready], "unexpected frame"],
    ["sends a refusal before any hello", [preamble, refusal], "unexpected frame"],
    ["sends two hellos", [preamble, hello(n2), hello(n2)], "unexpected frame"],
    ["sends messages before Ready", [preamble, hello(n2), votes], "unexpected frame"],
    ["announces 4 GiB", [preamble, giant], "frame exceeds the size limit"],
    [
      "announces an oversized hello",
      [preamble, changed(hello(n2), 2, 0x11)],
      "frame exceeds the size limit"
    ],
    [
      "announces an oversized frame after its hello",
      [preamble, hello(n2), changed(ready, 2, 0x11)],
      "frame exceeds the size limit"
    ],
    ["sends a corrupt frame", [preamble, corrupt], "malformed frame"],
    ["sends a frame of an unknown kind", [preamble, noKind], "unknown frame kind"]
  ]

  it.effect.each(cases)(
    "a connection in the handshake is closed with one warning if it %s",
    ([, sent, reason]) =>
      Effect.gen(function*() {
        const fixture = yield* makeFixture
        const wire = yield* dial(fixture.medium, n1)
        for (const bytes of sent) wire.write(bytes)
        assert.strictEqual(yield* endOf(wire), "closed")
        assert.deepStrictEqual(fixture.logs.warnings(), [`Closed a connection: ${reason}`])
        yield* expectUndisturbed(fixture)
      })
  )
})

describe("a close during the handshake", () => {
  it.effect("a close during the handshake logs a warning only in the middle of a preamble or frame", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const parts: ReadonlyArray<readonly [ReadonlyArray<Uint8Array>, number]> = [
        [[], 0],
        [[preamble.subarray(0, 5)], 1],
        [[preamble], 1],
        [[preamble, hello(n2).subarray(0, 20)], 2]
      ]
      for (const [sent, faults] of parts) {
        const wire = yield* dial(fixture.medium, n1)
        for (const bytes of sent) wire.write(bytes)
        yield* pass(0)
        wire.destroy()
        yield* pass(0)
        assert.lengthOf(fixture.logs.warnings(), faults)
      }
      assert.deepStrictEqual(
        new Set(fixture.logs.warnings()),
        new Set(["Closed a connection: closed in the middle of a frame"])
      )
      yield* expectUndisturbed(fixture)
    }))
})

describe("an admitted peer", () => {
  const cases: ReadonlyArray<readonly [string, Uint8Array, string]> = [
    ["sends another hello", hello(n2), "unexpected frame"],
    ["sends a refusal", refusal, "unexpected frame"],
    ["sends Ready again", ready, "unexpected frame"],
    ["sends a frame of an unknown kind", noKind, "unknown frame kind"],
    ["sends a corrupt frame", corrupt, "malformed frame"],
    ["announces 4 GiB", giant, "frame exceeds the size limit"]
  ]

  it.effect.each(cases)(
    "an admitted peer is disconnected with one warning if it %s",
    ([, bytes, reason]) =>
      Effect.gen(function*() {
        const fixture = yield* makeFixture
        const { inbound, outbound } = yield* link(fixture)
        outbound.write(votes)
        outbound.write(bytes)
        outbound.write(votes)
        assert.strictEqual(yield* endOfLink(outbound), "closed")
        assert.strictEqual(yield* endOfLink(inbound), "closed")
        assert.deepStrictEqual(yield* tags(fixture.node), ["Received", "Disconnected"])
        assert.deepStrictEqual(fixture.logs.warnings(), [`Closed a connection: ${reason}`])
        yield* expectUndisturbed(fixture)
        yield* link(fixture)
      })
  )

  it.effect("a peer is disconnected with one warning if it sends messages on the connection that it accepted", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { inbound } = yield* link(fixture)
      inbound.write(keepAlive)
      inbound.write(votes)
      assert.strictEqual(yield* endOfLink(inbound), "closed")
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
      assert.deepStrictEqual(fixture.logs.warnings(), ["Closed a connection: unexpected frame"])
      yield* expectUndisturbed(fixture)
    }))

  it.effect("a peer that closes its connection in the middle of a frame causes one warning", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { outbound } = yield* link(fixture)
      outbound.write(votes.subarray(0, 12))
      yield* pass(0)
      outbound.close("closed")
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
      assert.deepStrictEqual(fixture.logs.warnings(), ["Closed a connection: closed in the middle of a frame"])
    }))
})
