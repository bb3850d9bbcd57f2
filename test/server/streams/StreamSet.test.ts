/** Tests how the operations of a stream reach the lock service, and when their responses are sent. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect, Exit, Redacted, Scope } from "effect"
import { TestClock } from "effect/testing"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import type { StreamOperation } from "../../../src/server/streams/ClientStream.ts"
import * as StreamSet from "../../../src/server/streams/StreamSet.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { stub } from "../../support/Stub.ts"

const setUp = Effect.fnUntraced(function*(service: object = {}) {
  const [send, ended, cancel] = [vi.fn(), vi.fn(), vi.fn()]
  const subscription = () => vi.fn((_listener: (session?: string) => void) => () => {})
  const [onSettled, onNotice] = [subscription(), subscription()]
  const perform = vi.fn((_operation: object, _session: object, _settle: (result: object) => void) => cancel)
  const sessionOf = (id: Redacted.Redacted) => ({ session: `hash of ${Redacted.value(id)}` })
  const locks = stub<Locks["Service"]>({ onSettled, onNotice, perform, sessionOf, ...service })
  const streams = yield* StreamSet.make<unknown>("rpc", 1_000).pipe(
    Effect.provideService(Locks, locks),
    Effect.provide(serverDefaults)
  )
  const add = streams.add({
    caller: noCredentials,
    encoding: { response: (_, result) => result, notice: (session) => `notice for ${session}` },
    send,
    ended
  })
  const scope = yield* Scope.fork(yield* Effect.scope)
  const stream = yield* Scope.provide(add, scope)
  const start = (operation: object, session?: string) =>
    stream.start({ id: 1, ...operation } as StreamOperation, session, 7)
  const [endTurn, notify] = [onSettled.mock.lastCall![0], onNotice.mock.lastCall![0]]
  const [close, writes] = [Scope.close(scope, Exit.void), () => send.mock.calls.flat()]
  return { add, cancel, close, ended, endTurn, notify, perform, start, stream, streams, writes }
})

const microtask = Effect.promise(() => Promise.resolve())

describe("The items of a stream", () => {
  it.effect("buffered items share one write, at the end of the node's turn or in the next microtask", () =>
    Effect.gen(function*() {
      const { endTurn, stream, writes } = yield* setUp()
      for (const item of [1, 2]) stream.send(item)
      endTurn()
      for (const item of [3, 4]) stream.send(item)
      expect(writes()).toEqual([[1, 2]])
      yield* microtask
      expect(writes()).toEqual([[1, 2], [3, 4]])
    }))

  it.effect("a shutdown sends the buffered items and nothing more, and also ends later streams", () =>
    Effect.gen(function*() {
      const { add, ended, stream, streams, writes } = yield* setUp()
      stream.send(1)
      yield* streams.end
      for (const one of [stream, yield* add]) one.send(2)
      streams.flush()
      expect([writes(), ended.mock.calls.length]).toEqual([[[1]], 2])
    }))

  it.effect("an open stream gets the notices of its own sessions", () =>
    Effect.gen(function*() {
      const { close, endTurn, notify, start, writes } = yield* setUp()
      start({ _tag: "RenewSession" }, "a")
      for (const _ of [1, 2]) {
        for (const session of ["hash of a", "hash of b"]) notify(session)
        endTurn()
        yield* close
      }
      expect(writes()).toEqual([["notice for a"]])
    }))

  // A client that has moved to a new stream may no longer read the old one.
  it.effect("a notice is announced on every stream that has used its session", () =>
    Effect.gen(function*() {
      const { add, notify, stream } = yield* setUp()
      const streams = [stream, yield* add]
      for (const each of streams) each.start({ _tag: "RenewSession", id: 1 }, "a", 7)
      notify("hash of a")
      expect(streams.map((each) => each.takeItems())).toEqual([["notice for a"], ["notice for a"]])
    }))
})

describe("An operation in a session", () => {
  it.effect.each([[999, 999], [1_001, 1_000]])(
    "a wait of %d ms starts as a wait of %d ms",
    ([waitMs, limited]) =>
      Effect.gen(function*() {
        const { perform, start, stream } = yield* setUp()
        start({ _tag: "Acquire", waitMs }, "a")
        const [operation, session, settle] = perform.mock.lastCall!
        expect([operation, session, stream.isInFlight(1)])
          .toMatchObject([{ waitMs: limited }, { session: "hash of a", seqDone: 7 }, true])
        settle({ _tag: "Granted" })
        expect([stream.takeItems(), stream.inFlightCount]).toEqual([[{ _tag: "Granted" }], 0])
      })
  )

  it.effect("an operation with an immediate reply or without a session is not in flight", () =>
    Effect.gen(function*() {
      const { cancel, perform, start, stream } = yield* setUp()
      perform.mockImplementation((_operation, _session, settle) => (settle({ _tag: "Forbidden" }), cancel))
      for (const session of ["a", undefined]) start({ _tag: "Release" }, session)
      expect(stream.takeItems())
        .toMatchObject([{ _tag: "Forbidden" }, { field: "session", detail: expect.stringContaining("is missing") }])
      assert.strictEqual(stream.inFlightCount, 0)
    }))
})

describe("An operation without a session", () => {
  const freed = { endsInMs: 5, alsoEnds: [] }
  const lockOf = (length: number) => ({
    holders: [{ label: "l", owner: "o" }, { label: "l", owner: "o", value: "v".repeat(length - 2 * 66) }]
  })

  it.effect("an open is performed with the hash of a new session, and its response contains the ID", () =>
    Effect.gen(function*() {
      const { perform, start, stream } = yield* setUp({ newSession: () => ({ id: "a", hashes: { session: "hash" } }) })
      const open = { _tag: "OpenSession", label: "", ttlMs: 5, notices: true }
      const opened = { _tag: "SessionOpened", ttlMs: 5, expiresInMs: 4 }
      start(open)
      const [operation, context, settle] = perform.mock.lastCall!
      expect([operation, context, stream.inFlightCount]).toMatchObject([open, { session: "hash" }, 1])
      settle(opened)
      expect([stream.takeItems(), stream.inFlightCount]).toEqual([[{ ...opened, session: "a" }], 0])
    }))

  it.effect.each([
    { operation: { _tag: "Check", lock: "a", token: 1 }, response: { _tag: "Checked", valid: true } },
    { operation: { _tag: "Free", lock: "a" }, response: { _tag: "Freed", ...freed } }
  ])(
    "$operation gets the response $response, and starts even on a closed stream",
    ({ operation, response }) =>
      Effect.gen(function*() {
        const reply = vi.fn((result: unknown) => Effect.succeed(result))
        const service = { check: () => reply(true), free: () => reply(freed) }
        const { close, start, stream, writes } = yield* setUp(service)
        for (const _ of [1, 2]) {
          start(operation)
          yield* Effect.all([TestClock.adjust(0), microtask, close])
        }
        expect([writes(), stream.inFlightCount, reply.mock.calls.length]).toEqual([[[response]], 0, 2])
      })
  )

  it.effect.each(
    [[0, { _tag: "Seen" }], [1, { _tag: "Overloaded", detail: expect.stringContaining("too many holders") }]] as const
  )("a read whose holders exceed the frame by %d characters gets %j", ([excess, response]) =>
    Effect.gen(function*() {
      const get = vi.fn(() => Effect.succeed(lockOf(2 ** 22 + excess)))
      const { start, writes } = yield* setUp({ get })
      start({ _tag: "Look", lock: "a" })
      yield* Effect.andThen(TestClock.adjust(0), microtask)
      expect([writes(), get.mock.calls]).toMatchObject([[[response]], [["a", "linearizable"]]])
    }))

  it.effect("256 reads run at once, and a closed stream skips the other reads and buffers no response", () =>
    Effect.gen(function*() {
      const get = vi.fn(() => Effect.delay(Effect.succeed({ holders: [] }), 10))
      const { close, start, stream } = yield* setUp({ get })
      for (let id = 0; id < 300; id++) start({ _tag: "Look", id })
      assert.strictEqual(stream.inFlightCount, 300)
      yield* Effect.all([TestClock.adjust(5), close, TestClock.adjust(100)])
      start({ _tag: "Ping" })
      expect([get.mock.calls.length, stream.takeItems()]).toEqual([256, []])
    }))
})
