/**
 * One connection and one peer by themselves. A closed connection delivers nothing more, and the event of a link
 * always comes before its messages.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, FiberSet, Scheduler } from "effect"
import { Connection } from "../../../src/node/transport/Connection.ts"
import { Frame, smallBodyBytesMax } from "../../../src/node/transport/Frame.ts"
import type { Wire } from "../../../src/node/transport/Medium.ts"
import { Peer } from "../../../src/node/transport/Peer.ts"
import { ourVersions } from "../../../src/node/transport/Protocol.ts"
import { bytesOf } from "./Bytes.ts"
import { pass, until } from "./MemoryGround.ts"
import { helloOf, numbered } from "./Node.ts"
import { n2 } from "./Stage.ts"

/** A connection over bytes that are all there, and then nothing. */
const connectionOf = (bytes: Uint8Array) => {
  let hasCome = false
  const wire: Wire = {
    remote: "nobody",
    pull: Effect.suspend(() => {
      if (hasCome) return Effect.never
      hasCome = true
      return Effect.succeed([bytes] as const)
    }),
    write: () => {},
    backlogBytes: () => 0,
    isCongested: () => false,
    drained: Effect.void,
    destroy: () => {},
    startTls: null
  }
  return Effect.tap(
    Connection.open(Effect.succeed(wire)),
    (connection) => Effect.sync(() => connection.setVersion(ourVersions.newest))
  )
}

describe("a connection", () => {
  it.effect("that this side has closed brings no more frames, not even those that have come", () =>
    Effect.gen(function*() {
      const frames = [Frame.KeepAlive(), Frame.Ready()].map(bytesOf)
      const connection = yield* connectionOf(Buffer.concat(frames))
      assert.strictEqual((yield* until(connection.readFrame(smallBodyBytesMax)))._tag, "KeepAlive")
      connection.close("replaced")
      const ended = yield* Effect.flip(connection.readFrame(smallBodyBytesMax))
      assert.strictEqual(ended.reason, "replaced")
    }))
})

describe("a message that comes at the moment of linking", () => {
  it.effect("arrives after the link event, wherever the fiber that reports the link pauses", () =>
    Effect.gen(function*() {
      for (let ops = 3; ops < 40; ops++) {
        const told: Array<string> = []
        const run = yield* FiberSet.makeRuntime<never>()
        const peer = new Peer(n2, {
          deliver: ({ _tag }) => Effect.sync(() => told.push(_tag)),
          fork: (report) => run(Effect.provideService(report, Scheduler.MaxOpsBeforeYield, ops)),
          onRemoved: () => assert.fail("the peer was not removed")
        })
        const [inbound, outbound] = [yield* connectionOf(new Uint8Array()), yield* connectionOf(new Uint8Array())]
        const introduction = { hello: helloOf(n2, "x"), version: 1 }
        peer.attach("outbound", outbound, introduction)
        peer.attach("inbound", inbound, introduction)
        yield* peer.receive(inbound, [numbered(1)])
        yield* pass(0)
        assert.deepStrictEqual(told, ["Connected", "Received"], `pause after ${ops}`)
      }
    }))
})
