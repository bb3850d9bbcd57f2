/**
 * Tests fair scheduling on the RPC and Redis ports, which limits how many pipelined requests of one client start before
 * other clients are served. The tests of the HTTP port cover its own scheduling.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { Socket } from "node:net"
import { defaults } from "../../src/api/Limits.ts"
import * as BatchCodec from "../../src/api/rpc/BatchCodec.ts"
import type { Group, Operation } from "../../src/api/rpc/StreamProtocol.ts"
import { framed, keepAliveFrame } from "../../src/api/rpc/Wire.ts"
import * as FairScheduler from "../../src/limiters/FairScheduler.ts"
import { Pacer } from "../../src/ports/CpuPacer.ts"
import { batchDecoder } from "../../src/ports/rpc/BatchSchema.ts"
import type { StartBatch } from "../../src/ports/rpc/ClientStreams.ts"
import { RpcConnection } from "../../src/ports/rpc/RpcConnection.ts"
import { makeTraffic } from "../../src/server/metrics/TrafficCounters.ts"

/** Counts the requests that start between two event-loop turns. */
class Pace {
  #started = 0
  most = 0
  total = 0
  readonly begin = (count = 1): void => {
    this.total += count
    this.#started += count
    this.most = Math.max(this.most, this.#started)
  }
  readonly takeTurn = (resume: () => void): void =>
    void setImmediate(() => {
      this.#started = 0
      resume()
    })
}

const limits = { handshakeMillisMax: 1e4, idleMillisMax: 1e4, requestsMax: 1e5, unreadBytesMax: 1e9 }

/** A socket whose client reads nothing. Each echoed keep-alive counts as a request. */
const socketOf = (pace: Pace) =>
  ({ writable: true, writableLength: 0, remoteAddress: "127.0.0.1", write: () => pace.begin() }) as unknown as Socket

/** A connection whose `effect/rpc` parser returns `requests` for every chunk. */
const rpcConnection = (pace: Pace, requests: ReadonlyArray<unknown> = [], pacer = new Pacer(pace.takeTurn)) => {
  const serialization = { makeUnsafe: () => ({ encode: () => undefined, decode: () => requests }) } as never
  return new RpcConnection(socketOf(pace), { limits, serialization, traffic: makeTraffic(), pacer })
}

const decode = batchDecoder(defaults)

const ping = (id: number): Operation => ({ _tag: "Ping", id })
const pings = Array.from({ length: 10_000 }, (_, id) => ping(id))
const packed = (groups: ReadonlyArray<Group>) => framed(BatchCodec.batch.encode(groups))

const inputs: ReadonlyArray<readonly [what: string, frames: ReadonlyArray<Uint8Array>]> = [
  ["small batches", pings.map((one) => packed([{ operations: [one] }]))],
  ["one large batch", [packed([{ operations: pings }])]],
  ["one batch with many groups", [packed(pings.map((one) => ({ operations: [one] })))]],
  ["keep-alives", pings.map(() => keepAliveFrame)]
]

describe("a client that pipelines 10,000 requests", () => {
  it.effect.each(inputs)(
    "an RPC stream starts at most 256 requests per event-loop turn when they arrive as %s",
    ([, frames]) =>
      Effect.gen(function*() {
        const pace = new Pace()
        const start: StartBatch = (batch) => {
          if (batch instanceof Uint8Array) return assert.fail("the connection decodes each batch")
          for (const { operations } of batch) pace.begin(operations.length)
        }
        yield* rpcConnection(pace).serveStream(Stream.make(Buffer.concat(frames)), decode, () => Effect.succeed(start))
        assert.strictEqual(pace.total, 10_000)
        assert.isAtMost(pace.most, 256)
      })
  )

  it.effect("an effect/rpc connection starts at most 256 calls per event-loop turn", () =>
    Effect.gen(function*() {
      const pace = new Pace()
      const calls = pings.map(({ id }) => ({
        _tag: "Request",
        id: `${id}`,
        tag: "members",
        payload: null,
        headers: []
      }))
      const handle = () => Effect.sync(() => pace.begin())
      yield* rpcConnection(pace, calls).serveRequests(Stream.make(new Uint8Array(1)), handle)
      assert.strictEqual(pace.total, 10_000)
      assert.isAtMost(pace.most, 256)
    }))
})

it.effect("An RPC stream starts a small batch as a whole after waiting for a time slice", () =>
  Effect.gen(function*() {
    const pace = new Pace()
    const pacer = new Pacer(pace.takeTurn)
    pacer.charge(Infinity)
    const started: Array<{ groups: number; slice: number }> = []
    const start: StartBatch = (batch) => void started.push({ groups: batch.length, slice: pacer.slice })
    const frame = packed([{ operations: [ping(1)] }, { operations: [ping(2)] }])
    yield* rpcConnection(pace, [], pacer).serveStream(Stream.make(frame), decode, () => Effect.succeed(start))
    assert.deepStrictEqual(started, [{ groups: 2, slice: 1 }])
  }))

it("FairScheduler.perClient starts requests in order, and only a limited number per event-loop turn", () => {
  const later: Array<() => void> = []
  const started: Array<number> = []
  const inTurn = FairScheduler.perClient((go) => later.push(go), 3)
  for (let at = 1; at <= 8; at++) inTurn(() => started.push(at))
  assert.deepStrictEqual([started.length, later.length], [3, 1])
  later.shift()!()
  inTurn(() => started.push(9))
  assert.deepStrictEqual([started.length, later.length], [6, 1])
  later.shift()!()
  assert.deepStrictEqual([started, later.length], [[1, 2, 3, 4, 5, 6, 7, 8, 9], 0])
  inTurn(() => started.push(10))
  assert.deepStrictEqual([started.length, later.length], [9, 1])
})

describe("FairScheduler", () => {
  it.live("FairScheduler resumes waiting clients in order, one per iteration of the event loop", () =>
    Effect.gen(function*() {
      const takeTurn = yield* FairScheduler.make
      const seen: Array<number | string> = []
      const others = () => {
        seen.push("others")
        if (seen.length < 100) setImmediate(others)
      }
      setImmediate(others)
      yield* Effect.all(
        [1, 2, 3].map((client) => Effect.andThen(FairScheduler.turn(takeTurn), Effect.sync(() => seen.push(client)))),
        {
          concurrency: "unbounded"
        }
      )
      assert.deepStrictEqual(seen.filter((client) => client !== "others"), [1, 2, 3])
      for (const client of [1, 2]) assert.strictEqual(seen[seen.indexOf(client) + 1], "others")
    }).pipe(Effect.scoped))
})
