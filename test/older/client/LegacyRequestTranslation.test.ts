/**
 * The client with a node of release 0.1.0, which supports only protocol version 1. The client uses that version, sends
 * nothing that the node does not support, and reports unsupported features to the program.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { connect, createServer, type Socket } from "node:net"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import type { Acquire, Group, Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { frameBodies, framed, preamble, streamPreamble } from "../../../src/api/rpc/Wire.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import * as RpcTransport from "../../../src/client/transport/RpcTransport.ts"
import { readSocket } from "../../../src/net/SocketReader.ts"
import * as RpcTestServer from "../../ports/rpc/RpcTestServer.ts"
import { listen } from "../../support/Listener.ts"
import { untilTrue } from "../../support/Until.ts"

const leader = framed(BatchCodec.outcomes.encode([{ _tag: "Leader", address: null }]))

/** Passes an `effect/rpc` connection, which already has a node's preamble, to a server that reports release 0.1.0. */
const forward = (socket: Socket, first: Buffer, port: number) => {
  const upstream = connect(port, "127.0.0.1").on("error", () => {})
  upstream.write(first)
  upstream.once("data", (bytes: Buffer) => {
    socket.write(bytes.subarray(preamble.length))
    socket.pipe(upstream).pipe(socket)
  })
  socket.pause()
}

/** A fake node of release 0.1.0, which closes connections that do not start with that release's preambles. */
const olderNode = Effect.gen(function*() {
  const statusPort = yield* RpcTestServer.port
  const received: Array<Group> = []
  const { port } = yield* listen(createServer((socket) => {
    socket.write(preamble)
    socket.once("data", (first: Buffer) => {
      if (Buffer.compare(first.subarray(0, 8), preamble) === 0) return forward(socket, first, statusPort)
      if (Buffer.compare(first.subarray(0, 8), streamPreamble(1)) !== 0) return socket.destroySoon()
      socket.write(leader)
      const bodies = frameBodies(1_000_000, Effect.succeed)(Stream.scoped(Stream.fromPull(readSocket(socket))))
      const record = (body: Uint8Array) => Effect.sync(() => received.push(...BatchCodec.batch.decode(body)))
      Effect.runFork(Stream.runForEach(bodies, record))
    })
  }))
  return { received, port }
})

const acquire: Acquire = { _tag: "Acquire", id: 2, seq: 1, lock: "a", owner: "", waitMs: 0 }

describe("A client with a node of release 0.1.0", () => {
  it.live("the client uses protocol version 1 with an old node, and rejects unsupported requests locally", () =>
    Effect.gen(function*() {
      const { received, port } = yield* olderNode
      const transport = yield* Layer.build(RpcTransport.layer([{ host: "127.0.0.1", port }]))
      const outcomes: Array<Outcome> = []
      const address = `127.0.0.1:${port}`
      const link = yield* Context.get(transport, ClientTransport).connect(address, (all) => outcomes.push(...all))
      yield* link.send([{
        operations: [
          { _tag: "OpenSession", id: 1, ttlMs: 5000, label: "", notices: true },
          { ...acquire, holding: [{ name: "b", token: 7 }] },
          { ...acquire, id: 3, take: 2 }
        ]
      }])
      yield* untilTrue(() => received.length > 0)
      assert.deepStrictEqual(received, [{
        operations: [{ _tag: "OpenSession", id: 1, ttlMs: 5000, label: "" }, acquire]
      }])
      const refused = outcomes.find(({ _tag }) => _tag === "Failed")
      assert.strictEqual(refused?._tag === "Failed" ? refused.id : refused, 3)
      const problem = refused?._tag === "Failed" ? refused.problem : null
      assert.strictEqual(problem?._tag, "NodeTooOld")
      assert.include(problem?.detail, `${address} runs release 0.1, which does not support \`take\``)
    }).pipe(Effect.scoped, Effect.provide(RpcTestServer.layer())))
})
