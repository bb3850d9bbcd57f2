/**
 * Socket → Stream → Schema → inbox, for client RPC: an operation that its Schema rejects never reaches the lock
 * service, which is the only way from this port into the node's inbox. The sockets are real, and the clock is frozen.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue, Redacted } from "effect"
import { defaults } from "../../../src/api/Limits.ts"
import { InvalidRequest } from "../../../src/api/Problems.ts"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import type { Operation, Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { framed, preamble, streamPreamble } from "../../../src/api/rpc/Wire.ts"
import * as StreamProtocolClient from "../../../src/client/transport/StreamProtocolClient.ts"
import { oldestSupportedRelease } from "../../../src/data/Releases.ts"
import { listenPaused } from "../../support/Listener.ts"
import { knownSession, makeRecorder, type Recorder } from "../http/FakeLocks.ts"
import { open } from "./RawRpc.ts"
import * as RpcTestServer from "./RpcTestServer.ts"

const host = "127.0.0.1"
const session = Redacted.make(knownSession)
const acquire = { _tag: "Acquire", id: 1, seq: 1, lock: "invalid", owner: "", waitMs: 0 } as const
const release = (id: number, lock: string): Operation => ({ _tag: "Release", id, seq: id, lock, owner: "", token: 1 })

const overLimit: ReadonlyArray<readonly [field: string, Operation]> = [
  ["name", { ...acquire, lock: "x".repeat(defaults.nameBytesMax + 1) }],
  ["owner", { ...acquire, owner: "\ud800" }],
  ["waitMs", { ...acquire, waitMs: -1 }],
  ["permits", { ...acquire, permits: defaults.permitsMax + 1 }],
  ["permits", { ...acquire, mode: "shared", permits: 2 }],
  ["take", { ...acquire, permits: 2, take: 3 }],
  ["lockDelayMs", { ...acquire, lockDelayMs: defaults.lockDelayMillisMax + 1 }],
  ["maxHoldMs", { ...acquire, maxHoldMs: defaults.maxHoldMillisMin - 1 }],
  ["value", { ...acquire, value: "x".repeat(defaults.valueBytesMax + 1) }],
  ["holding", { ...acquire, holding: [{ name: "a", token: -1 }] }],
  ["token", { _tag: "Release", id: 1, seq: 1, lock: "invalid", owner: "", token: 0 }],
  ["ttlMs", { _tag: "RenewSession", id: 1, ttlMs: defaults.ttlMillisMax + 1 }],
  ["label", { _tag: "OpenSession", id: 1, ttlMs: 5000, label: "x".repeat(defaults.labelBytesMax + 1) }],
  ["name", { _tag: "Look", id: 1, lock: ".." }],
  ["token", { _tag: "Check", id: 1, lock: "invalid", token: 0 }],
  ["withinMs", { _tag: "Free", id: 1, lock: "invalid", withinMs: -1, label: "", scope: "lock" }]
]

/** Asserts that the lock service received exactly one call, for the lock `valid`. */
const assertOnlyValidCall = ({ calls }: Recorder): void => {
  assert.lengthOf(calls, 1)
  assert.include(JSON.stringify(calls), "\"valid\"")
}

describe("A node", () => {
  it.effect.each(overLimit)(
    "a node rejects an operation with an invalid %s, and executes the rest of the batch",
    ([field, operation]) => {
      const locks = makeRecorder()
      return Effect.gen(function*() {
        const outcomes = yield* Queue.unbounded<Outcome>()
        const port = yield* RpcTestServer.port
        const link = yield* StreamProtocolClient.open({ host, port }, (all) => Queue.offerAllUnsafe(outcomes, all))
        assert.strictEqual((yield* Queue.take(outcomes))._tag, "Leader")
        yield* link.send([{ session, operations: [operation, release(2, "valid")] }])
        const rejected = yield* Queue.take(outcomes)
        assert.deepNestedInclude(rejected, { id: 1, "problem._tag": "InvalidRequest", "problem.field": field })
        assert.deepStrictEqual(yield* Queue.take(outcomes), { _tag: "Released", id: 2 })
        assertOnlyValidCall(locks)
      }).pipe(Effect.scoped, Effect.provide(RpcTestServer.layer({ locks })))
    }
  )

  it.effect("a node closes the connection at a malformed batch, and executes nothing from then on", () => {
    const locks = makeRecorder()
    const frameOf = (...operations: ReadonlyArray<Operation>) =>
      framed(BatchCodec.batch.encode([{ session, operations }]))
    return Effect.gen(function*() {
      const { socket } = yield* open(yield* RpcTestServer.port)
      const malformed = frameOf(release(2, "same batch"), release(-1, "negative ID"))
      socket.write(Buffer.concat([streamPreamble(2), frameOf(release(1, "valid")), malformed, frameOf(acquire)]))
      yield* Effect.callback<void>((resume) => void socket.once("close", () => resume(Effect.void)))
      assertOnlyValidCall(locks)
    }).pipe(Effect.scoped, Effect.provide(RpcTestServer.layer({ locks })))
  })

  it.effect("a node refuses every operation of stream version 1, and names the oldest supported release", () => {
    const locks = makeRecorder()
    return Effect.gen(function*() {
      const { socket } = yield* open(yield* RpcTestServer.port)
      const operations = [{ _tag: "RenewSession", id: 7 } as const, release(8, "valid")]
      const problem = new InvalidRequest({
        field: "client",
        detail: `This client is from a release before ${oldestSupportedRelease.name}, the oldest that the node ` +
          "supports. Upgrade the client."
      })
      const outcomes: ReadonlyArray<Outcome> = [
        { _tag: "Leader", address: null },
        ...operations.map(({ id }) => ({ _tag: "Failed", id, problem } as const))
      ]
      const expected = Buffer.concat([preamble, ...outcomes.map((one) => framed(BatchCodec.outcomes.encode([one])))])
      let received = Buffer.alloc(0)
      socket.write(Buffer.concat([streamPreamble(1), framed(BatchCodec.batch.encode([{ session, operations }]))]))
      yield* Effect.callback<void>((resume) =>
        void socket.on("data", (chunk: Buffer) => {
          received = Buffer.concat([received, chunk])
          if (received.length >= expected.length || locks.calls.length > 0) resume(Effect.void)
        })
      )
      assert.deepStrictEqual([received, locks.calls], [expected, []])
    }).pipe(Effect.scoped, Effect.provide(RpcTestServer.layer({ locks })))
  })
})

describe("A client", () => {
  it.effect("a client closes the connection at a malformed outcome, and delivers nothing from then on", () =>
    Effect.gen(function*() {
      const frameOf = (...ids: ReadonlyArray<number>) =>
        framed(BatchCodec.outcomes.encode(ids.map((id) => ({ _tag: "Released", id }))))
      const { port } = yield* listenPaused((socket) =>
        socket.on("error", () => {}).resume().write(Buffer.concat([preamble, frameOf(1), frameOf(2, -1), frameOf(3)]))
      )
      const delivered: Array<Outcome> = []
      const link = yield* StreamProtocolClient.open({ host, port }, (outcomes) => delivered.push(...outcomes))
      assert.strictEqual(yield* Effect.flip(link.ended), "does not support this release's RPC protocol")
      assert.deepStrictEqual(delivered, [{ _tag: "Released", id: 1 }])
    }))
})
