/**
 * How `PacedSocket` passes the bytes of a real connection in both directions.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber } from "effect"
import { once } from "node:events"
import { connect as connectHttp2, createServer, type ServerHttp2Stream } from "node:http2"
import { connect, type Socket } from "node:net"
import { Duplex } from "node:stream"
import { text } from "node:stream/consumers"
import { Budget } from "../../../src/limiters/Budget.ts"
import { Pacer } from "../../../src/ports/CpuPacer.ts"
import { Call } from "../../../src/ports/etcd/grpc/Call.ts"
import { PacedSocket } from "../../../src/ports/etcd/grpc/PacedSocket.ts"
import { listenPaused } from "../../support/Listener.ts"

const connectPaced = Effect.fnUntraced(function*(pacer: Pacer) {
  const accepted = yield* Deferred.make<Socket>()
  const { port } = yield* listenPaused((socket) => Deferred.doneUnsafe(accepted, Effect.succeed(socket)))
  const client = yield* Effect.acquireRelease(
    Effect.sync(() => connect(port, "127.0.0.1")),
    (socket) => Effect.sync(() => socket.destroy())
  )
  const socket = yield* Deferred.await(accepted)
  const paced = new PacedSocket(socket)
  return { client, socket, paced, forwarding: yield* Effect.forkScoped(paced.forwardInput(pacer)) }
})

const unlimited = () => new Pacer(setImmediate)

const input = Buffer.from(Array.from({ length: 200_000 }, (_, at) => at % 251))

const until = (isDone: () => boolean) => Effect.repeat(Effect.yieldNow, { until: isDone })

describe("PacedSocket", () => {
  it.effect("A burst of input arrives complete and in order, with at most 16 KiB in each time slice", () =>
    Effect.gen(function*() {
      const received: Array<Buffer> = []
      const bytesPerSlice = [0]
      const pacer = new Pacer((resume) =>
        setImmediate(() => {
          bytesPerSlice.unshift(0)
          resume()
        })
      )
      const { client, paced } = yield* connectPaced(pacer)
      paced.on("data", (chunk: Buffer) => {
        received.push(chunk)
        bytesPerSlice[0]! += chunk.length
      })
      client.write(input)
      yield* until(() => Buffer.concat(received).length === input.length)
      assert.isTrue(Buffer.concat(received).equals(input))
      assert.isAtMost(Math.max(...bytesPerSlice), 16_384)
    }))

  it.effect("While the server is not reading, only one slice is buffered, and no input is lost", () =>
    Effect.gen(function*() {
      const { client, paced, socket } = yield* connectPaced(unlimited())
      client.write(input)
      yield* until(() => socket.readableLength >= socket.readableHighWaterMark || paced.readableLength > 512)
      assert.isAtMost(paced.readableLength, 512)
      let bytes = 0
      paced.on("data", (chunk: Buffer) => bytes += chunk.length)
      yield* until(() => bytes === input.length)
    }))

  it.effect("Input that waits for a time slice is still delivered after the client has closed the connection", () =>
    Effect.gen(function*() {
      const timeSlices: Array<() => void> = []
      const pacer = new Pacer((resume) => timeSlices.push(resume))
      const { client, paced, socket } = yield* connectPaced(pacer)
      pacer.charge(Infinity)
      let received = ""
      paced.on("data", (chunk: Buffer) => received += chunk.toString())
      client.end("revoke")
      yield* until(() => socket.closed)
      yield* Effect.callback<void>((resume) => void paced.write("response", () => resume(Effect.void)))
      timeSlices.shift()!()
      yield* until(() => paced.closed)
      assert.strictEqual(received, "revoke")
    }))

  it.effect("Connections that end at once are closed over several time slices", () =>
    Effect.gen(function*() {
      const timeSlices: Array<() => void> = []
      const pacer = new Pacer((resume) => timeSlices.push(resume))
      const connections = yield* Effect.replicateEffect(connectPaced(pacer), 40)
      const closedCount = () => connections.filter(({ paced }) => paced.destroyed).length
      for (const { client } of connections) client.destroy()
      yield* until(() => timeSlices.length > 0 || closedCount() === 40)
      assert.strictEqual(closedCount(), 25)
      timeSlices.shift()!()
      yield* until(() => closedCount() === 40)
    }))

  /** Counts the writes to the socket for ten calls. */
  const countWrites = Effect.fnUntraced(function*(isPaced: boolean) {
    const { client, paced, socket } = yield* connectPaced(unlimited())
    const plain = new Duplex({ read: () => {}, write: (bytes, _, done) => void socket.write(bytes, done) })
    if (!isPaced) paced.on("data", (bytes) => plain.push(bytes))
    createServer().on("stream", (stream: ServerHttp2Stream) => {
      const call = new Call(stream.resume(), { buffers: new Budget(1_000), messageBytesMax: 0, pacer: unlimited() })
      stream.on("end", () => {
        Effect.runSync(call.sendLast(Buffer.from("response")))
        call.end()
      })
    }).emit("connection", isPaced ? paced : plain)
    const session = connectHttp2("http://localhost", { createConnection: () => client }).on("error", () => {})
    const callOnce = Effect.promise(() => once(session.request({ ":method": "POST" }).end().resume(), "trailers"))
    yield* callOnce
    const write = vi.spyOn(socket, "write")
    yield* Effect.replicateEffect(callOnce, 10)
    return write.mock.calls.length
  })

  it.effect("A gRPC response and its trailers leave in one write, but in several without the paced socket", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* countWrites(true), 10)
      assert.isAtLeast(yield* countWrites(false), 20)
    }))

  it.effect.each([false, true])(
    "A single write is sent without a second one (destroyed at once: %s)",
    (destroys) =>
      Effect.gen(function*() {
        const { client, paced } = yield* connectPaced(unlimited())
        paced.write("ping")
        if (destroys) paced.destroy()
        assert.strictEqual(String(yield* Effect.promise(() => once(client, "data"))), "ping")
      })
  )

  it.effect("Ending the paced socket sends all earlier writes, and then ends the connection", () =>
    Effect.gen(function*() {
      const { client, paced } = yield* connectPaced(unlimited())
      paced.cork()
      for (const word of ["one ", "two "]) paced.write(word)
      paced.end("three")
      assert.strictEqual(yield* Effect.promise(() => text(client)), "one two three")
    }))

  it.effect("When the client resets the connection, the paced socket closes and forwarding ends", () =>
    Effect.gen(function*() {
      const { client, forwarding, paced } = yield* connectPaced(unlimited())
      const closed = once(paced.resume(), "close")
      client.write("x")
      yield* Effect.promise(() => once(paced, "data"))
      client.resetAndDestroy()
      yield* Effect.promise(() => closed)
      assert.isTrue(Exit.isSuccess(yield* Fiber.await(forwarding)))
    }))

  it.effect("Destroying the paced socket while input is waiting closes the connection, and forwarding ends", () =>
    Effect.gen(function*() {
      const { client, forwarding, paced, socket } = yield* connectPaced(unlimited())
      client.on("error", () => {}).write(input)
      yield* until(() => paced.readableLength > 0)
      paced.destroy()
      yield* Fiber.join(forwarding)
      assert.isTrue(socket.destroyed)
    }))
})
