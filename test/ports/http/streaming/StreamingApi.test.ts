/** Tests the connections of the streaming API without sockets, on a node whose state and replies the test controls. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { type Cause, Context, Effect, Exit, Layer, Queue, Stream } from "effect"
import { TestClock } from "effect/testing"
import { Overloaded } from "../../../../src/api/Problems.ts"
import { StreamingApi } from "../../../../src/ports/http/streaming/StreamingApi.ts"
import { Guard } from "../../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../../src/server/access/Caller.ts"
import { LocalNode } from "../../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../../src/server/locks/Locks.ts"
import type { Settle } from "../../../../src/server/locks/Propose.ts"
import { makeTraffic, Traffic } from "../../../../src/server/metrics/TrafficCounters.ts"
import { makeGuard } from "../../../server/access/ScriptedGuard.ts"
import { serverDefaults } from "../../../support/ServerDefaults.ts"
import { stub } from "../../../support/Stub.ts"
import type { Item } from "./RawWebSocket.ts"

const connect = Effect.fnUntraced(function*(api: StreamingApi["Service"]) {
  const inbox = yield* Queue.unbounded<string, Cause.Done>()
  const items: Array<Item> = []
  const receive = (message: string) => void items.push(...JSON.parse(message))
  const onOpen = vi.fn<(hasOperations: () => boolean) => void>()
  const served = yield* Effect.forkScoped(
    api.serve({ caller: noCredentials, messages: Stream.fromQueue(inbox), send: receive, onOpen })
  )
  const itemsIn = (millis: number) => Effect.map(TestClock.adjust(millis), () => items.splice(0))
  const send = (requests: ReadonlyArray<Item>, length = 0) =>
    void Queue.offerUnsafe(inbox, JSON.stringify(requests).padEnd(length))
  return { first: yield* itemsIn(0), itemsIn, onOpen, send, served, close: Queue.end(inbox) }
})

const setUp = Effect.gen(function*() {
  const [{ denied, guard, watches }, traffic, cancel] = [makeGuard(), makeTraffic(), vi.fn()]
  const state = {
    nodeId: "n1",
    leaderId: "n1",
    stalled: null,
    tooSlow: null,
    staleness: null,
    sessions: null,
    changes: 0
  }
  // A late probe must not pause the grace period.
  const freshness = { currentSince: null, followingSince: 0 as number | null }
  const node = { ...state, ...freshness, verifyMillis: 0, tokenAccount: "" }
  const [readStatus, perform] = [
    vi.fn(() => node),
    vi.fn((_request: Item, _session: object, _settle: Settle) => cancel)
  ]
  const subscribe = () => () => {}
  const accountOf = ({ token }: Caller) => token === undefined ? "" : node.tokenAccount
  const local = { status: Effect.sync(readStatus), freshness: node, sessionLimit: () => node.sessions, accountOf }
  const context = yield* Layer.build(Layer.provide(StreamingApi.layer, [
    Layer.succeed(Guard, stub({ ...guard, catchUpFor: () => Effect.sleep(node.verifyMillis) })),
    Layer.succeed(Locks, stub({ onSettled: subscribe, onNotice: subscribe, sessionOf: () => ({}), perform })),
    Layer.succeed(LocalNode, stub({ ...local, accessChanges: () => node.changes })),
    Layer.provide(serverDefaults, Layer.succeed(Traffic, traffic))
  ]))
  const api = Context.get(context, StreamingApi)
  return { ...yield* connect(api), api, cancel, denied, node, perform, readStatus, traffic, watches }
})

const acquires = (length: number, name = "a") =>
  Array.from({ length }, (_, id) => ({ id, op: "acquire", session: "s", name, seq: id + 1, waitMs: 1_000 }))

const containing = (text: string): unknown => expect.stringContaining(text)

it.effect("A connection reports that it has operations once an acquire is in flight", () =>
  Effect.gen(function*() {
    const { itemsIn, onOpen, send } = yield* setUp
    const [hasOperations] = onOpen.mock.lastCall!
    expect(hasOperations()).toBe(false)
    send(acquires(1))
    yield* itemsIn(0)
    expect(hasOperations()).toBe(true)
  }))

it.effect("A connection reports that it has operations until it has processed its messages", () =>
  Effect.gen(function*() {
    const { itemsIn, node, onOpen, send } = yield* setUp
    const [hasOperations] = onOpen.mock.lastCall!
    node.verifyMillis = 100
    send([{ id: 1, op: "authenticate", key: "eyJa.b.c" }])
    yield* itemsIn(99)
    expect(hasOperations()).toBe(true)
    yield* itemsIn(1)
    expect(hasOperations()).toBe(false)
  }))

describe("The node event", () => {
  it.effect.each(
    [
      [{ leaderId: "n2" }, { leaderId: "n2", ready: true }],
      [{ clusterId: "c1" }, { clusterId: "c1" }],
      [{ staleness: "behind" }, { ready: false }],
      [{ stalled: "full" }, { ready: false }],
      [{ tooSlow: "slow" }, { ready: false }],
      [{ sessions: 5, changes: 1 }, { limits: { sessions: 5, waitMs: 3_600_000 } }]
    ] as const
  )("the change %j is sent once, as %j", ([change, event]) =>
    Effect.gen(function*() {
      const { first, itemsIn, node } = yield* setUp
      expect([first, yield* itemsIn(500)]).toMatchObject([[{ event: "node", ready: true }], []])
      expect(first[0]).not.toHaveProperty("clusterId")
      Object.assign(node, change)
      expect([yield* itemsIn(250), yield* itemsIn(500)]).toMatchObject([[event], []])
    }))

  it.effect("a state that only a new connection has observed is corrected at the next poll", () =>
    Effect.gen(function*() {
      const { api, node } = yield* setUp
      yield* TestClock.adjust(500)
      node.leaderId = "n2"
      const { first, itemsIn } = yield* connect(api)
      node.leaderId = "n1"
      expect([first, yield* itemsIn(250)]).toMatchObject([[{ leaderId: "n2" }], [{ leaderId: "n1" }]])
    }))

  it.effect("a node without connections stops polling its state", () =>
    Effect.gen(function*() {
      const { close, itemsIn, readStatus } = yield* setUp
      yield* Effect.andThen(close, itemsIn(250))
      readStatus.mockClear()
      yield* itemsIn(1_000)
      expect(readStatus).not.toHaveBeenCalled()
    }))
})

describe("Requests", () => {
  it.effect.each([[256, true], [257, false]] as const)(
    "a traceparent of %d characters is kept: %s",
    ([length, isKept]) =>
      Effect.gen(function*() {
        const { itemsIn, perform, send } = yield* setUp
        send([{ ...acquires(1)[0], traceparent: "0".repeat(length) }])
        assert.isEmpty(yield* itemsIn(0))
        assert.strictEqual("traceparent" in perform.mock.lastCall![0], isKept)
      })
  )

  it.effect("responses are counted by operation and status, with their durations", () =>
    Effect.gen(function*() {
      const { itemsIn, perform, send, traffic } = yield* setUp
      send([...acquires(1), { id: 7, op: "ping" }, { id: 8, op: "any text" }, { id: 9, op: "authenticate", key: "" }])
      yield* itemsIn(1_500)
      perform.mock.lastCall![2](new Overloaded({}))
      expect([...traffic.streamResponses].map(([op, { seconds, statuses }]) => [op, ...statuses, seconds.sum])).toEqual(
        [
          ["ping", [204, 1], 0],
          ["invalid", [400, 1], 0],
          ["authenticate", [401, 1], 0],
          ["acquire", [429, 1], 1.5]
        ]
      )
    }))

  it.effect.each([[30, 225], [100, 155]] as const)(
    "a message of %d KiB starts %d requests before another connection's request",
    ([kib, count]) =>
      Effect.gen(function*() {
        const { api, itemsIn, perform, send, traffic } = yield* setUp
        const other = yield* connect(api)
        send(acquires(300), kib * 1_024)
        other.send(acquires(1, "other"))
        yield* itemsIn(1)
        const position = perform.mock.calls.findIndex(([{ name }]) => name === "other")
        assert.strictEqual(position, count)
        assert.include(traffic, { streamConnections: 2, streamRequests: 301 })
      })
  )

  it.effect.each([
    { condition: "is valid", response: { status: 204 } },
    { condition: "is malformed", key: "text", response: { status: 401, detail: containing("not an access key") } },
    { condition: "is denied", deny: "whoAmI", response: { detail: "denied" } },
    { condition: "takes too long", verifyMillis: 501, response: { status: 429, detail: containing("in time") } },
    { condition: "has another account", tokenAccount: "b", response: { detail: containing("another account") } }
  ])("the request behind a credential that $condition starts after its response", (example) =>
    Effect.gen(function*() {
      const { deny = "", key = "e30.e30.c2ln", response, tokenAccount = "", verifyMillis = 499 } = example
      const { denied, itemsIn, node, send } = yield* setUp
      Object.assign(node, { tokenAccount, verifyMillis })
      denied.add(deny)
      send([{ id: 1, op: "authenticate", key }, { id: 2, op: "ping" }])
      expect(yield* itemsIn(500)).toMatchObject([{ id: 1, ...response }, { id: 2 }])
    }))
})

describe("The end of a connection", () => {
  it.effect("a duplicate ID closes the connection after the earlier responses", () =>
    Effect.gen(function*() {
      const { itemsIn, send, served } = yield* setUp
      send([{ id: 9, op: "ping" }, ...acquires(1), ...acquires(1)])
      expect(yield* itemsIn(1)).toMatchObject([{ id: 9 }, { event: "closing", field: "id" }])
      assert.deepStrictEqual(served.pollUnsafe(), Exit.succeed(1008))
    }))

  it.effect("a connection is closed after 30 s without a message", () =>
    Effect.gen(function*() {
      const { itemsIn } = yield* setUp
      expect([yield* itemsIn(29_999), yield* itemsIn(1)])
        .toMatchObject([[], [{ event: "closing", field: "message", detail: containing("for 30 seconds") }]])
    }))

  it.effect("each connection has its own idle period, and a message adds another", () =>
    Effect.gen(function*() {
      const { api, itemsIn, send, served } = yield* setUp
      send([{ id: 1, op: "ping" }])
      yield* itemsIn(10_000)
      const later = yield* connect(api)
      for (const [millis, ...areOpen] of [[29_999, true, true], [1, true, false], [20_000, false, false]] as const) {
        yield* itemsIn(millis)
        expect([served, later.served].map((fiber) => fiber.pollUnsafe() === undefined)).toEqual(areOpen)
      }
    }))

  it.effect("a connection is closed when its credential is no longer valid", () =>
    Effect.gen(function*() {
      const { itemsIn, watches } = yield* setUp
      watches.get("whoAmI")!()
      expect(yield* itemsIn(100)).toMatchObject([{ event: "closing", detail: "denied" }])
    }))

  it.effect("500 waiters get 2.5 s in which the node is current, and then leave in groups of 256", () =>
    Effect.gen(function*() {
      const { cancel, close, itemsIn, node, send, served, traffic } = yield* setUp
      send(acquires(500))
      node.followingSince = null
      yield* Effect.andThen(close, itemsIn(1_000))
      assert.deepStrictEqual([served.pollUnsafe(), traffic.streamConnections], [Exit.succeed(1000), 0])
      node.followingSince = 0
      for (const [millis, count] of [[2_499, 0], [1, 256], [24, 256], [1, 500]] as const) {
        yield* itemsIn(millis)
        assert.lengthOf(cancel.mock.calls, count)
      }
      expect(cancel).toHaveBeenLastCalledWith("not-resumed")
    }))
})
