/**
 * The client's side of the stream protocol, against a real RPC port and against other servers. The sockets are real,
 * and the timeouts run on `TestClock`.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { createServer, type Socket } from "node:net"
import * as BatchCodec from "../../src/api/rpc/BatchCodec.ts"
import type * as StreamProtocol from "../../src/api/rpc/StreamProtocol.ts"
import { framed, preamble } from "../../src/api/rpc/Wire.ts"
import * as StreamProtocolClient from "../../src/client/transport/StreamProtocolClient.ts"
import { currentRelease } from "../../src/data/Releases.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { listen } from "../support/Listener.ts"

/** Opens a link that records its outcomes. `until` waits for a number of them. */
const open = Effect.fnUntraced(function*(port: number) {
  const received: Array<StreamProtocol.Outcome> = []
  const more = Latch.makeUnsafe(false)
  const link = yield* StreamProtocolClient.open({ host: "127.0.0.1", port }, (outcomes) => {
    received.push(...outcomes)
    more.openUnsafe()
  })
  const until = (count: number): Effect.Effect<void> =>
    Effect.suspend(() =>
      received.length >= count ? Effect.void : Effect.andThen(more.await, until(count)).pipe(
        Effect.tap(() => more.close)
      )
    )
  return { ...link, received, until }
})

/** Starts a server with this connection handler, and returns its port. */
const serve = (onConnection: (socket: Socket) => void) =>
  Effect.map(listen(createServer(onConnection)), ({ port }) => port)

const leader = framed(BatchCodec.outcomes.encode([{ _tag: "Leader", address: null }]))

const ping = (id: number): StreamProtocol.Group => ({ operations: [{ _tag: "Ping", id }] })

layer(RpcTestServer.layer(), { excludeTestServices: true })("A connection to a node", (it) => {
  it.effect("the client receives the leader's address first, and then one outcome per operation", () =>
    Effect.gen(function*() {
      const link = yield* open(yield* RpcTestServer.port)
      yield* link.ready
      yield* link.send([ping(1), ping(2)])
      yield* link.send([ping(3)])
      yield* link.until(4)
      assert.deepStrictEqual(link.received, [
        { _tag: "Leader", address: null, api: currentRelease.httpApi },
        { _tag: "Pong", id: 1 },
        { _tag: "Pong", id: 2 },
        { _tag: "Pong", id: 3 }
      ])
    }))
})

describe("A connection to an incompatible server", () => {
  const failureWith = Effect.fnUntraced(function*(onConnection: (socket: Socket) => void) {
    const link = yield* open(yield* serve(onConnection))
    return yield* Effect.flip(link.ready)
  })

  it.effect("connecting to an incompatible server fails with a reason that identifies the mismatch", () =>
    Effect.gen(function*() {
      assert.match(
        yield* failureWith((socket) => socket.write("HTTP/1.1 400 Bad Request\r\n\r\n")),
        /not a Holdfast RPC port/
      )
      const later = Uint8Array.of(...preamble.subarray(0, 7), 9)
      assert.match(yield* failureWith((socket) => socket.write(later)), /uses RPC protocol version 9/)
      const garbage = Buffer.concat([preamble, framed(Buffer.from("garbage"))])
      assert.strictEqual(
        yield* failureWith((socket) => socket.write(garbage)),
        "does not support this release's RPC protocol"
      )
      assert.match(yield* failureWith((socket) => socket.end(preamble)), /^ended the connection at once/)
    }))

  it.effect("connecting fails with `connection refused` if the port is closed", () =>
    Effect.gen(function*() {
      const port = yield* Effect.scoped(serve(() => {}))
      assert.strictEqual(yield* Effect.flip(open(port)), "connection refused")
    }))
})

describe("An idle connection", () => {
  const openIdle = Effect.fnUntraced(function*(responds: boolean) {
    const port = yield* serve((socket) => {
      socket.write(Buffer.concat([preamble, leader]))
      socket.on("data", () => responds ? socket.write(leader) : undefined)
      socket.on("error", () => socket.destroy())
    })
    const link = yield* open(port)
    yield* link.ready
    const ended = yield* Effect.forkChild(Effect.flip(link.ended), { startImmediately: true })
    return { link, ended }
  })

  it.effect("an idle connection stays open while the node responds to keep-alives", () =>
    Effect.gen(function*() {
      const { ended, link } = yield* openIdle(true)
      for (let sent = 1; sent <= 5; sent++) {
        yield* TestClock.adjust("5 seconds")
        yield* link.until(1 + sent)
      }
      assert.isUndefined(ended.pollUnsafe())
    }))

  it.effect("an idle connection ends after exactly 10 seconds without a response", () =>
    Effect.gen(function*() {
      const { ended } = yield* openIdle(false)
      yield* TestClock.adjust("9999 millis")
      assert.isUndefined(ended.pollUnsafe())
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(yield* Fiber.await(ended), Exit.succeed("stopped responding"))
    }))
})
