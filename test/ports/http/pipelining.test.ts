/** A client that pipelines very many requests must not starve other clients. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { untilTrue } from "../../support/Until.ts"
import { makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, exchange, open, post } from "./RawHttp.ts"

/** Counts the requests that Node's parser starts in one iteration of the event loop, which the test shares. */
const countingTurns = Effect.acquireRelease(
  Effect.sync(() => {
    const count = { turns: 0, inThisTurn: 0, inOneTurn: 0, isOver: false }
    const begin = () => {
      count.inThisTurn += 1
      count.inOneTurn = Math.max(count.inOneTurn, count.inThisTurn)
    }
    const turn = () => {
      count.turns += 1
      count.inThisTurn = 0
      if (!count.isOver) setImmediate(turn)
    }
    subscribe(channel, begin)
    turn()
    return { count, begin }
  }),
  ({ begin, count }) =>
    Effect.sync(() => {
      count.isOver = true
      unsubscribe(channel, begin)
    })
).pipe(Effect.map(({ count }) => count))

const channel = "http.server.request.start"

/** Sends all requests at once, and counts the responses by status until the server closes the connection. */
const countSuccesses = Effect.fnUntraced(function*(count: number, request: Parameters<typeof encode>[0]) {
  const last = encode({ ...request, headers: { ...request.headers, connection: "close" } })
  const all = Buffer.concat([...Array.from({ length: count - 1 }, () => encode(request)), last])
  const received = yield* exchange(yield* HttpTestServer.port, all)
  return received.match(/HTTP\/1\.1 \d+/g)?.filter((status) => status.endsWith("200") || status.endsWith("201")).length
})

describe("Pipelined requests", () => {
  it.live("1,000 pipelined requests all get a response, and the event loop runs in between", () =>
    Effect.gen(function*() {
      const count = yield* countingTurns
      assert.strictEqual(yield* countSuccesses(1_000, { target: "/healthz" }), 1_000)
      assert.isAbove(count.turns, 1_000 / 20)
      assert.isAtMost(count.inOneTurn, 20)
    }).pipe(Effect.scoped, Effect.provide(HttpTestServer.layer())))

  it.live("pipelined requests may have bodies that span several reads", () =>
    Effect.gen(function*() {
      const open = post("/v1/sessions", { ttlMs: 10_000, label: "x".repeat(60) })
      assert.strictEqual(yield* countSuccesses(500, open), 500)
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("the server stops reading pipelined requests while many on the connection are pending", () => {
    const recorder = makeRecorder()
    return Effect.gen(function*() {
      const socket = yield* open(yield* HttpTestServer.port)
      const waiting = encode(post("/v1/locks/a/acquire", { ttlMs: 5000, waitMs: 3_600_000 }))
      socket.write(Buffer.concat(Array.from({ length: 1_000 }, () => waiting)))
      yield* untilTrue(() => recorder.waiting >= 20)
      const count = yield* countingTurns
      yield* untilTrue(() => count.turns > 1_000)
      assert.isAtMost(recorder.waiting, 50)
    }).pipe(Effect.scoped, Effect.provide(HttpTestServer.layer({ recorder })))
  })
})
