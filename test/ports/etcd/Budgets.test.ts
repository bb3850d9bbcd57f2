/** One connection cannot take a node's memory, or the calls that it needs to release a lock. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { framed } from "../../../src/ports/etcd/grpc/Call.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { tempDir } from "../../support/TempDir.ts"
import { mutexClient } from "./support/Mutex.ts"
import { open } from "./support/RawEtcd.ts"

const client = Effect.flatMap(RealNode.RealNode, ({ etcd }) => mutexClient(etcd))

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("The etcd port", (it) => {
  it.effect(
    "the etcd port rejects waiting calls beyond 1,900 per connection, so that the client can still unlock",
    () =>
      Effect.gen(function*() {
        const { client: connection, enqueue, unlock } = yield* client
        yield* enqueue("held")
        const watches = Array.from(
          { length: 1_901 },
          () => connection.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
        )
        assert.strictEqual((yield* Effect.promise(() => watches.at(-1)!.ended)).status, statuses.resourceExhausted)
        assert.strictEqual((yield* unlock("held")).answer!.deleted, 1)
      }),
    60_000
  )

  it.effect("the etcd port rejects open unary calls beyond 10,000 per node", () =>
    Effect.gen(function*() {
      const { etcd } = yield* RealNode.start(yield* tempDir)
      const connections = yield* Effect.replicateEffect(open(etcd), 11)
      const calls = Array.from(
        { length: 10_001 },
        (_, at) => connections[at % 11]!.client.open("KV/Range", Messages.RangeRequest, Messages.RangeResponse)
      )
      const { message, status } = yield* Effect.promise(() => Promise.race(calls.map(({ ended }) => ended)))
      assert.strictEqual(status, statuses.resourceExhausted)
      assert.include(message, "Too many open calls")
    }))

  it.effect(
    "the etcd port rejects incomplete messages beyond a connection's memory budget until they are canceled",
    () =>
      Effect.gen(function*() {
        const { client: connection, range } = yield* client
        const incomplete = framed(Buffer.alloc(65_000)).subarray(0, -1)
        const calls = Array.from({ length: 140 }, () => connection.open("KV/Range", Messages.Empty, Messages.Empty))
        for (const { raw } of calls) raw.write(incomplete)
        const { status } = yield* Effect.promise(() => Promise.race(calls.map(({ ended }) => ended)))
        assert.strictEqual(status, statuses.resourceExhausted)
        for (const call of calls) call.cancel()
        yield* Effect.promise(() => Promise.all(calls.map(({ ended }) => ended)))
        assert.strictEqual((yield* range({ key: Buffer.from("a") })).status, 0)
      }),
    60_000
  )

  it.effect(
    "the etcd port rejects a connection's 10,001st watch, and accepts a new watch after a cancellation",
    () =>
      Effect.gen(function*() {
        const { client: connection, enqueue } = yield* client
        const create = { key: Buffer.from("idle"), startRevision: yield* enqueue("revisions") }
        const stream = connection.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
        for (let count = 0; count <= 10_000; count++) stream.send({ create })
        stream.send({ cancel: { watchId: 5n } }).send({ create })
        yield* Effect.promise(() => stream.until(({ length }) => length === 10_003, 60_000))
        const last = stream.responses.slice(-4).map(({ canceled, watchId }) => [watchId, canceled])
        assert.deepStrictEqual(last, [[9_999n, false], [-1n, true], [5n, true], [10_000n, false]])
      }),
    90_000
  )

  it.effect("the etcd port rejects a message that is too long, compressed or malformed", () =>
    Effect.gen(function*() {
      const { client: connection } = yield* client
      const statusOf = (...bytes: ReadonlyArray<number>) =>
        Effect.promise(async () => {
          const call = connection.open("KV/Range", Messages.Empty, Messages.Empty)
          call.raw.end(Buffer.from(bytes))
          return (await call.ended).status
        })
      assert.strictEqual(yield* statusOf(0, 0xff, 0, 0, 0), statuses.resourceExhausted)
      assert.strictEqual(yield* statusOf(1, 0, 0, 0, 0), statuses.unimplemented)
      assert.strictEqual(yield* statusOf(0, 0, 0, 0, 2, 10, 5), statuses.invalidArgument)
      assert.strictEqual(yield* statusOf(0, 0, 0, 0, 2, 10), statuses.invalidArgument)
      assert.strictEqual(yield* statusOf(), statuses.invalidArgument)
    }))
})
