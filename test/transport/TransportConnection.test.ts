/**
 * `Connection` and `Peer` in isolation. A closed connection emits no more frames, and `Connected` always precedes a
 * link's messages.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, FiberSet, Scheduler } from "effect"
import type { Wire } from "../../src/transport/ByteTransport.ts"
import { Connection } from "../../src/transport/Connection.ts"
import { encodeFrame, Frame, smallBodyBytesMax } from "../../src/transport/Frame.ts"
import { Peer } from "../../src/transport/Peer.ts"
import { n2 } from "./Fixture.ts"
import { pass, until } from "./MemoryHarness.ts"
import { helloOf, numbered } from "./Node.ts"

/** A connection that receives these bytes and then nothing more. */
const connectionOf = (bytes: Uint8Array) => {
  let isDelivered = false
  const wire: Wire = {
    remote: "nobody",
    pull: Effect.suspend(() => {
      if (isDelivered) return Effect.never
      isDelivered = true
      return Effect.succeed([bytes] as const)
    }),
    write: () => {},
    backlogBytes: () => 0,
    isCongested: () => false,
    drained: Effect.void,
    destroy: () => {},
    startTls: null
  }
  return Connection.open(Effect.succeed(wire))
}

describe("a connection", () => {
  it.effect("a connection emits no more frames after a local close, not even buffered ones", () =>
    Effect.gen(function*() {
      const frames = [Frame.KeepAlive(), Frame.Ready()].map(encodeFrame)
      const connection = yield* connectionOf(Buffer.concat(frames))
      assert.strictEqual((yield* until(connection.readFrame(smallBodyBytesMax)))._tag, "KeepAlive")
      connection.close("replaced")
      const ended = yield* Effect.flip(connection.readFrame(smallBodyBytesMax))
      assert.strictEqual(ended.reason, "replaced")
    }))
})

describe("a message that arrives as the link is established", () => {
  it.effect("a peer's first message is delivered after Connected, wherever the reporting fiber yields", () =>
    Effect.gen(function*() {
      for (let ops = 3; ops < 40; ops++) {
        const events: Array<string> = []
        const run = yield* FiberSet.makeRuntime<never>()
        const peer = new Peer(n2, {
          deliver: ({ _tag }) => Effect.sync(() => events.push(_tag)),
          fork: (report) => run(Effect.provideService(report, Scheduler.MaxOpsBeforeYield, ops)),
          onRemoved: () => assert.fail("the peer was not removed")
        })
        const [inbound, outbound] = [yield* connectionOf(new Uint8Array()), yield* connectionOf(new Uint8Array())]
        const handshake = { hello: helloOf(n2, "x"), version: 1 }
        peer.attach("outbound", outbound, handshake)
        peer.attach("inbound", inbound, handshake)
        yield* peer.receive(inbound, [numbered(1)])
        yield* pass(0)
        assert.deepStrictEqual(events, ["Connected", "Received"], `pause after ${ops}`)
      }
    }))
})
