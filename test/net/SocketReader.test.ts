/**
 * How `readSocket` reports each way in which a real connection can end.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { connect, type Socket } from "node:net"
import { causeOf, errorCode, readSocket } from "../../src/net/SocketReader.ts"
import { listenPaused } from "../support/Listener.ts"

const connectTo = Effect.fnUntraced(function*(onConnection: (socket: Socket) => void) {
  const { port } = yield* listenPaused(onConnection)
  return yield* Effect.acquireRelease(
    Effect.sync(() => connect(port, "127.0.0.1")),
    (socket) => Effect.sync(() => socket.destroy())
  )
})

const readAll = (socket: Socket) =>
  Effect.map(Stream.runCollect(Stream.fromPull(readSocket(socket))), (chunks) => Buffer.concat(chunks).toString())

describe("readSocket", () => {
  it.effect("readSocket ends after the last byte when the remote side closes", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* readAll(yield* connectTo((socket) => socket.end("last"))), "last")
    }))

  it.effect("readSocket fails with the system's error code when the remote side resets the connection", () =>
    Effect.gen(function*() {
      const socket = yield* connectTo((socket) => socket.once("data", () => socket.resetAndDestroy()).resume())
      socket.write("x")
      assert.strictEqual(errorCode(causeOf(yield* Effect.flip(readAll(socket)))), "ECONNRESET")
    }))

  it.effect("readSocket ends immediately if the socket closed before the reader attached", () =>
    Effect.gen(function*() {
      const socket = yield* connectTo((socket) => socket.end())
      yield* Effect.callback<void>((resume) => void socket.resume().once("close", () => resume(Effect.void)))
      assert.strictEqual(yield* readAll(socket), "")
    }))
})
