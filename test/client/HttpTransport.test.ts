/** Which failed or silent requests end a client's HTTP connection to a node, and what a reconnect leaves behind. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Deferred, Effect, Fiber, Layer, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"
import { TestClock } from "effect/testing"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import * as HttpTransport from "../../src/client/transport/HttpTransport.ts"
import type { NetworkTransport } from "../../src/client/transport/NetworkTransport.ts"
import { statusOfNobody } from "./HttpCluster.ts"

const status = JSON.stringify({ ...statusOfNobody, state: "LEADER" })

const turns = Effect.promise(() => new Promise((resolve) => setTimeout(resolve, 5)))

const session = SessionId.make(Redacted.make("-".repeat(22)))

/** Connects through a `fetch` that never responds to paths that match `silent`, and records the requests. */
const connectWith = Effect.fnUntraced(function*(silent: RegExp) {
  const requests: Array<Request> = []
  const fetch: typeof globalThis.fetch = (url, init) => {
    const request = new Request(url, init)
    requests.push(request)
    const headers = { "content-type": "application/json", "holdfast-api": "6" }
    const body = request.url.endsWith("/healthz") ? JSON.stringify({ alive: true }) : status
    return silent.test(request.url) ? new Promise(() => {}) : Promise.resolve(new Response(body, { headers }))
  }
  const layer = HttpTransport.layer([{ url: "http://node", headers: Effect.succeed({ authorization: "secret" }) }])
  const transport = Context.get(yield* Layer.build(layer), ClientTransport)
  const connect = Effect.provideService(transport.connect("http://node", () => {}), FetchHttpClient.Fetch, fetch)
  const { ended, send } = yield* connect
  return { connect, requests, send, end: yield* Effect.forkChild(Effect.flip(ended)) }
})

describe("The HTTP transport", () => {
  it.effect("a proxy's 502 fails only its own request", () =>
    Effect.gen(function*() {
      const headers = { "content-type": "application/json" }
      const fetch: typeof globalThis.fetch = async (url) =>
        String(url).endsWith("/status") ? new Response(status, { headers }) : new Response("", { status: 502 })
      const layer = HttpTransport.layer([{ url: "http://node", headers: Effect.succeed({}) }])
      const { connect }: NetworkTransport = Context.get(yield* Layer.build(layer), ClientTransport)
      const lost = Deferred.makeUnsafe<number>()
      const { ended, send } = yield* connect("http://node", () => {}, {
        onRequestLost: (id) => Deferred.doneUnsafe(lost, Effect.succeed(id))
      }).pipe(Effect.provideService(FetchHttpClient.Fetch, fetch))
      yield* send([{ session, operations: [{ _tag: "RenewSession", id: 7 }] }])
      assert.strictEqual(yield* Effect.raceFirst(ended, Deferred.await(lost)), 7)
    }))

  it.effect("renewals opt out of caching, and have different bodies with the same meaning", () =>
    Effect.gen(function*() {
      const { requests, send } = yield* connectWith(/renew/)
      yield* send([{ session, operations: [1, 2].map((id) => ({ _tag: "RenewSession", id })) }])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(requests.map(({ cache }) => cache), ["no-store", "no-store", "no-store"])
      const [first, second] = yield* Effect.forEach(requests.slice(1), (one) => Effect.promise(() => one.text()))
      assert.notStrictEqual(first, second)
      assert.deepStrictEqual(JSON.parse(first!), JSON.parse(second!))
    }))

  it.effect("a long poll that stays open for 50 seconds ends the connection, but is not aborted", () =>
    Effect.gen(function*() {
      const { end, requests, send } = yield* connectWith(/acquire/)
      const acquire = { _tag: "Acquire", id: 1, seq: 1, lock: "a", owner: "me", waitMs: 3_600_000 } as const
      yield* send([{ session, operations: [acquire] }])
      yield* TestClock.adjust(49_999)
      assert.isUndefined(end.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.strictEqual((yield* Fiber.join(end)).why, "left a request unanswered")
      assert.isFalse(requests.at(-1)!.signal.aborted)
    }))

  it.effect("a reconnect first closes the connections that earlier requests left idle, and only once", () =>
    Effect.gen(function*() {
      const { connect, requests, send } = yield* connectWith(/^$/)
      yield* send([{ operations: [1, 2, 3, 4, 5].map((id) => ({ _tag: "Ping", id })) }])
      yield* turns
      const reconnect = Effect.gen(function*() {
        requests.length = 0
        yield* connect
        return requests.map(({ headers }) => `${headers.get("connection")} ${headers.get("authorization")}`)
      })
      assert.deepStrictEqual(yield* reconnect, [...Array(10).fill("close secret"), "null secret"])
      assert.deepStrictEqual(yield* reconnect, ["close secret", "close secret", "null secret"])
    }))

  it.effect("a failed acquire request ends the connection only if no newer attempt has replaced it", () =>
    Effect.gen(function*() {
      const breakWait: Array<() => void> = []
      const fetch = (input: unknown) =>
        String(input).includes("acquire")
          ? new Promise<Response>((_, reject) => breakWait.push(() => reject(new TypeError("fetch failed"))))
          : Promise.resolve(new Response(status, { headers: { "content-type": "application/json" } }))
      yield* Effect.gen(function*() {
        const { connect } = yield* ClientTransport
        const { ended, send } = yield* connect("http://node", () => {})
        const end = yield* Effect.forkChild(Effect.flip(ended))
        const acquire = (id: number, lock: string) =>
          send([{ session, operations: [{ _tag: "Acquire", id, seq: 1, lock, owner: "me", waitMs: 1000 }] }])
        yield* acquire(1, "a")
        yield* acquire(2, "a")
        yield* turns
        breakWait[0]!()
        yield* turns
        assert.isUndefined(end.pollUnsafe())
        breakWait[1]!()
        assert.strictEqual((yield* Fiber.join(end)).why, "ended the connection")
      }).pipe(
        Effect.scoped,
        Effect.provide(HttpTransport.layer([{ url: "http://node", headers: Effect.succeed({}) }])),
        Effect.provideService(FetchHttpClient.Fetch, fetch as typeof globalThis.fetch)
      )
    }))
})
