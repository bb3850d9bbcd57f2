/**
 * The RPC transport reports a malformed leader address as an unreachable node instead of crashing, explains a node that
 * sends no first frame, and sends no run key to an older node.
 */
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { createServer, type Socket } from "node:net"
import * as BatchCodec from "../../src/api/rpc/BatchCodec.ts"
import { framed, preamble, streamPreamble } from "../../src/api/rpc/Wire.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"
import { listen } from "../support/Listener.ts"

it.effect.each(["::1:7081", "", "leader"])(
  "connect fails with NoAnswer for the malformed leader address %o",
  (address) =>
    Effect.gen(function*() {
      const { connect } = yield* ClientTransport
      const rejected = yield* Effect.flip(connect(address, () => {}))
      assert.deepInclude(rejected, { _tag: "NoAnswer", address, why: "invalid address" })
    }).pipe(Effect.scoped, Effect.provide(RpcTransport.layer([])))
)

/** Connects to a server that sends its preamble and no frame. Returns the error and the preambles that it received. */
const connectWithoutFrame = Effect.fnUntraced(function*(then: (socket: Socket) => void) {
  const preambles: Array<string> = []
  const greeted = Deferred.makeUnsafe<void>()
  const server = createServer((socket) => {
    socket.write(preamble)
    socket.once("data", (bytes: Buffer) => {
      preambles.push(bytes.subarray(0, preamble.length).toString())
      then(socket)
      Deferred.doneUnsafe(greeted, Effect.void)
    })
  })
  const { port } = yield* listen(server)
  const { connect } = yield* ClientTransport
  const address = `127.0.0.1:${port}`
  const failure = yield* Effect.forkChild(Effect.flip(connect(address, () => {})))
  yield* Deferred.await(greeted)
  return { failure, preambles }
}, Effect.provide(RpcTransport.layer([])))

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString()

it.effect("a node whose first frame times out is reported as unresponsive", () =>
  Effect.gen(function*() {
    const { failure, preambles } = yield* connectWithoutFrame(() => {})
    // Lets the client read the server's preamble.
    yield* TestClock.withLive(Effect.sleep(20))
    yield* TestClock.adjust(15_000)
    assert.strictEqual((yield* Fiber.join(failure)).why, "stopped responding")
    assert.deepStrictEqual(preambles, [text(streamPreamble(2))])
  }))

it.effect("a node that closes the connection at once is reported with the oldest supported release", () =>
  Effect.gen(function*() {
    const { failure, preambles } = yield* connectWithoutFrame((socket) => socket.end())
    assert.include((yield* Fiber.join(failure)).why, "runs a release before 0.9.0")
    assert.deepStrictEqual(preambles, [text(streamPreamble(2))])
  }))

it.effect.each([[undefined, [2, 3]], [7, [1, 2, 3]]] as const)(
  "a node with the API version %s gets the operations %j, so an older one never sees a run key",
  ([api, expected]) =>
    Effect.gen(function*() {
      const frame = Deferred.makeUnsafe<Buffer>()
      const { port } = yield* listen(createServer((socket) => {
        const leader = BatchCodec.outcomes.encode([{ _tag: "Leader", address: null, ...api && { api } }])
        socket.once("data", () => {
          socket.once("data", (bytes: Buffer) => Deferred.doneUnsafe(frame, Effect.succeed(bytes)))
          socket.write(Buffer.concat([preamble, framed(leader)]))
        })
      }))
      const failures: Array<unknown> = []
      const link = yield* (yield* ClientTransport).connect(`127.0.0.1:${port}`, (outcomes) => {
        for (const one of outcomes) if (one._tag === "Failed") failures.push([one.id, one.problem._tag])
      })
      const acquire = { _tag: "Acquire", seq: 1, lock: "a", owner: "me", waitMs: 0 } as const
      yield* link.send([{
        operations: [{ ...acquire, id: 1, runKey: "key" }, { ...acquire, id: 2 }, { _tag: "Ping", id: 3 }]
      }])
      const [group] = BatchCodec.batch.decode((yield* Deferred.await(frame)).subarray(4))
      assert.deepStrictEqual<unknown>(group!.operations.map(({ id }) => id), expected)
      assert.deepStrictEqual(failures, api ? [] : [[1, "NodeTooOld"]])
    }).pipe(Effect.scoped, Effect.provide(RpcTransport.layer([])))
)
