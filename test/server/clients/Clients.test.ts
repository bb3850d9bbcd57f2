/** Collecting the clients and losses of all members. */
import { assert, it, vi } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { type HttpClientRequest, HttpClientResponse } from "effect/http"
import { TestClock } from "effect/testing"
import { EventLog } from "../../../src/node/EventLog.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { ClientRegistry, CurrentClientRegistry } from "../../../src/server/clients/ClientRegistry.ts"
import { Clients } from "../../../src/server/clients/Clients.ts"
import { PeerHttp } from "../../../src/server/cluster/PeerHttp.ts"
import { stub } from "../../support/Stub.ts"

const report = { name: "jobs/a", token: 1, cause: "paused", detail: "", agoMs: 5, label: "web" }

/** The peer `up` has one loss, the peer `broken` responds with 500, and any other peer never responds. */
const send = (http: string, request: HttpClientRequest.HttpClientRequest) => {
  const respond = (status: number, body = {}) =>
    Effect.succeed(HttpClientResponse.fromWeb(request, Response.json(body, { status })))
  return http === "up" ? respond(200, { losses: [report] }) : http === "broken" ? respond(500) : Effect.never
}

const setUp = Effect.fnUntraced(function*(...peers: ReadonlyArray<string>) {
  const registry = new ClientRegistry(stub({ now: () => 0, accountOf: () => null }))
  const members = peers.map((nodeId) => ({ nodeId, http: nodeId }))
  const status = { nodeId: "self", members, diagnoses: [], upMillis: 60_000, isCaughtUp: true }
  const freshness = { staleness: null as "behind" | null }
  const peerHttp = { send: vi.fn(send) }
  const context = yield* Layer.build(Layer.provide(Clients.layer, [
    Layer.succeed(CurrentClientRegistry, registry),
    Layer.succeed(RaftNode, stub({ status: Effect.succeed(status), freshness, events: new EventLog(1, 0) })),
    Layer.succeed(PeerHttp, peerHttp)
  ]))
  const { clients, losses } = Context.get(context, Clients)
  return {
    list: clients({ limit: 1 }),
    losses,
    status,
    freshness,
    requests: peerHttp.send.mock.calls,
    connect: () => registry.add("rpc", { caller: noCredentials }),
    lose: (token: number) => registry.losses.add({ ...report, token }, 0)
  }
})

it.effect("the list names a silent member after two seconds, even if the first request was canceled", () =>
  Effect.gen(function*() {
    const { list } = yield* setUp("frozen")
    yield* Effect.forkChild(Effect.timeoutOption(list, 100))
    const listing = yield* Effect.forkChild(list)
    yield* TestClock.adjust(1_999)
    assert.isUndefined(listing.pollUnsafe())
    yield* TestClock.adjust(1)
    assert.deepStrictEqual((yield* Fiber.join(listing)).missingNodes, [{ nodeId: "frozen", reason: "no-response" }])
  }))

it.effect("the losses include those of another member, and name the members that are missing", () =>
  Effect.gen(function*() {
    const { losses } = yield* setUp("up", "broken", "frozen")
    const listing = yield* Effect.forkChild(losses({ prefix: "jobs/", periodMs: 1_000 }))
    yield* TestClock.adjust(800)
    assert.deepInclude(yield* Fiber.join(listing), {
      losses: [report],
      missingNodes: [{ nodeId: "broken", reason: "no-response" }, { nodeId: "frozen", reason: "no-response" }]
    })
  }))

it.effect("a list of 1,000 clients is reused for three seconds", () =>
  Effect.gen(function*() {
    const { connect, list } = yield* setUp()
    for (let count = 0; count < 1_000; count++) connect()
    yield* list
    connect()
    yield* TestClock.adjust(2_999)
    assert.strictEqual((yield* list).total, 1_000)
    yield* TestClock.adjust(1)
    assert.strictEqual((yield* list).total, 1_001)
  }))

it.effect("a list of 999 losses is not reused, and one of 1,000 is reused for three seconds by an equal query", () =>
  Effect.gen(function*() {
    const { lose, losses } = yield* setUp()
    const count = (prefix: string) =>
      Effect.map(losses({ prefix, periodMs: 60_000 }), ({ causes }) => causes?.[0]?.count)
    for (let token = 1; token <= 999; token++) lose(token)
    assert.strictEqual(yield* count("jobs/"), 999)
    lose(1_000)
    assert.strictEqual(yield* count("jobs/"), 1_000)
    lose(1_001)
    yield* TestClock.adjust(2_999)
    assert.deepStrictEqual([yield* count("jobs/"), yield* count("other/")], [1_000, undefined])
    yield* TestClock.adjust(1)
    assert.strictEqual(yield* count("jobs/"), 1_001)
  }))

it.effect("a list without a period is never reused, and counts the losses beyond its limit", () =>
  Effect.gen(function*() {
    const { lose, losses } = yield* setUp()
    for (let token = 1; token <= 1_000; token++) lose(token)
    yield* losses({ limit: 40 })
    lose(1_001)
    const list = yield* losses({ limit: 40 })
    assert.deepStrictEqual([list.causes?.[0]?.count, list.losses.length], [1_001, 40])
  }))

it.effect("callers that arrive during a collection share the next one, even if one of them is canceled", () =>
  Effect.gen(function*() {
    const { lose, losses, requests } = yield* setUp("frozen")
    const count = Effect.map(losses({}), (list) => list.losses.length)
    const twice = Effect.forkChild(Effect.all([count, count], { concurrency: 2 }))
    const early = yield* twice
    yield* TestClock.adjust(100)
    lose(1)
    yield* Effect.forkChild(Effect.timeoutOption(count, 50))
    yield* TestClock.adjust(100)
    const late = yield* twice
    yield* TestClock.adjust(1_400)
    assert.deepStrictEqual([yield* Fiber.join(early), yield* Fiber.join(late), requests.length], [[0, 0], [1, 1], 2])
  }))

it.effect("the losses cover a node's uptime, and no expiries while it is stale or has not caught up", () =>
  Effect.gen(function*() {
    const { freshness, losses, status } = yield* setUp()
    assert.deepStrictEqual((yield* losses({})).coverage, { reportsMs: 60_000, expiriesMs: null })
    status.isCaughtUp = false
    assert.strictEqual((yield* losses({})).coverage?.expiriesMs, 0)
    status.isCaughtUp = true
    freshness.staleness = "behind"
    assert.strictEqual((yield* losses({})).coverage?.expiriesMs, 0)
  }))
