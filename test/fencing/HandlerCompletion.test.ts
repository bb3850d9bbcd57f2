/**
 * When a handler counts as done: a new holder's requests start after the old holder's handlers, even if their clients
 * have disconnected. This is tested in each framework and for each way of using the fence.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, type Scope, Stream } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import express5 from "express"
import { once } from "node:events"
import type { IncomingMessage, ServerResponse } from "node:http"
import { createRequire } from "node:module"
import { setImmediate, setTimeout } from "node:timers/promises"
import { requireLockToken, requireLockTokenEffect } from "../../src/fencing.ts"
import { untilResult } from "../support/Until.ts"
import { headersOf, listen, replyOf, type Send } from "./support/HttpServer.ts"

// The package ships the types of Express 5.
const require = createRequire(import.meta.url)
const express4: typeof express5 = require("express4")

/** What a handler does before it responds. `gone` settles when its client disconnects. */
type Work = (path: string, gone: Promise<unknown>) => Promise<void>
type Serve = (work: Work) => Effect.Effect<Send, never, Scope.Scope>

const lock = () => "report"

const handlerFor = (work: Work) => async (request: IncomingMessage, response: ServerResponse) => {
  await work(request.url ?? "", once(response, "close"))
  response.end("done")
}

const inFrontOf = (express: typeof express5): Serve => (work) =>
  listen(express().put("/:name", requireLockToken<express5.Request>({ inMemory: true, lock }), handlerFor(work)))

const around = (express: typeof express5): Serve => (work) =>
  listen(express().put("/:name", requireLockToken<express5.Request>({ inMemory: true, lock })(handlerFor(work))))

const effectHttp: Serve = (work) =>
  Effect.gen(function*() {
    const aborted = new Map<string, Promise<unknown>>()
    const needsToken = HttpRouter.middleware(requireLockTokenEffect({ inMemory: true, lock })).layer
    const reply = HttpServerResponse.text("done")
    const routes = HttpRouter.add(
      "PUT",
      "/:name",
      // The worst case: the promise keeps running when the fiber that awaits it is interrupted.
      ({ url }) => Effect.as(Effect.promise(() => work(url, aborted.get(url)!)), reply)
    )
    const { dispose, handler } = HttpRouter.toWebHandler(Layer.provide(routes, needsToken), { disableLogger: true })
    yield* Effect.addFinalizer(() => Effect.promise(dispose))
    return (method, path, token) =>
      Effect.promise(async (signal) => {
        aborted.set(path, once(signal, "abort"))
        return replyOf(
          await handler(new Request(`http://localhost${path}`, { method, headers: headersOf(token), signal }))
        )
      })
  })

const all: ReadonlyArray<readonly [string, Serve]> = [
  ["node:http, around a handler", (work) => listen(requireLockToken({ inMemory: true, lock })(handlerFor(work)))],
  ["node:http, before a handler that returns its promise", (work) => {
    const needsToken = requireLockToken({ inMemory: true, lock })
    return listen((request, response) => needsToken(request, response, () => handlerFor(work)(request, response)))
  }],
  ["node:http, before a handler that returns nothing", (work) => {
    const needsToken = requireLockToken({ inMemory: true, lock })
    return listen((request, response) => needsToken(request, response, () => void handlerFor(work)(request, response)))
  }],
  ["Express 4, in front of a handler", inFrontOf(express4)],
  ["Express 4, around a handler", around(express4)],
  ["Express 5, in front of a handler", inFrontOf(express5)],
  ["Express 5, around a handler", around(express5)],
  ["effect/http", effectHttp]
]

describe.each(all)("The fence of %s", (_, serve) => {
  it.live("the fence admits a new holder when the old handler is done, not when its client disconnects", () =>
    Effect.gen(function*() {
      const [begun, gone, finish] = [
        Promise.withResolvers<void>(),
        Promise.withResolvers<void>(),
        Promise.withResolvers<void>()
      ]
      const order: Array<string> = []
      const send = yield* serve(async (path, hungUp) => {
        if (path === "/old") {
          begun.resolve()
          await hungUp
          gone.resolve()
          await finish.promise
        }
        order.push(path)
      })
      const old = yield* Effect.forkChild(send("PUT", "/old", "1"))
      yield* Effect.promise(() => begun.promise)
      old.interruptUnsafe()
      yield* Effect.promise(() => gone.promise)
      const later = yield* Effect.forkChild(send("PUT", "/new", "2"))
      // The old holder is rejected as soon as the new token has been seen.
      yield* untilResult(send("PUT", "/again", "1"), ({ status }) => status === 412)
      finish.resolve()
      assert.deepInclude(yield* Fiber.join(later), { status: 200, body: "done" })
      assert.deepStrictEqual(order.filter((path) => path !== "/again"), ["/old", "/new"])
    }))
})

describe("A handler wrapped in the fence", () => {
  /** Returns the second holder's response, and whether the first holder's handler finished before it. */
  const next = (handler: express5.RequestHandler, express = express5) =>
    Effect.gen(function*() {
      const app = express()
      const send = yield* listen(
        app.put(
          "/:name",
          requireLockToken<express5.Request, express5.Response>({ inMemory: true, lock, waitMillisMax: 300 })(handler)
        )
      )
      const first = yield* send("PUT", "/first", "1")
      return [first.status, (yield* send("PUT", "/second", "2")).status]
    })

  it.live("the next holder waits if a wrapped handler keeps working after it has responded", () =>
    Effect.gen(function*() {
      const order: Array<string> = []
      const statuses = yield* next(async ({ path }, response) => {
        order.push(`${path} begins`)
        response.end()
        await setTimeout(50)
        order.push(`${path} is done`)
      })
      assert.deepStrictEqual(statuses, [200, 200])
      assert.deepStrictEqual(order.slice(0, 3), ["/first begins", "/first is done", "/second begins"])
    }))

  it.live("later holders get a 503 if the previous holder's handler never ends", () =>
    Effect.gen(function*() {
      const forever = new Promise(() => {})
      assert.deepStrictEqual(yield* next((_, response) => (response.end(), forever)), [200, 503])
    }))

  it.live.each([["Express 4", express4], ["Express 5", express5]] as const)(
    "%s sends the error response if the handler fails",
    ([, express]) =>
      Effect.gen(function*() {
        const thrown = () => {
          throw Object.assign(new Error("full"), { status: 507 })
        }
        assert.deepStrictEqual(yield* next(thrown, express), [507, 507])
        assert.deepStrictEqual(yield* next(async () => thrown(), express), [507, 507])
        assert.deepStrictEqual(yield* next(() => Promise.reject(), express), [500, 500])
      })
  )

  it.live("a request stays inside the fence until its response ends, even after the handler has returned", () =>
    Effect.gen(function*() {
      const order: Array<string> = []
      const statuses = yield* next(async ({ path }, response) => {
        order.push(`${path} begins`)
        response.write("so far")
        const finish = async () => {
          await setTimeout(50)
          order.push(`${path} is done`)
          response.end()
        }
        void finish()
      })
      assert.deepStrictEqual(statuses, [200, 200])
      assert.deepStrictEqual(order.slice(0, 3), ["/first begins", "/first is done", "/second begins"])
    }))

  it.live("the fence is released if the handler returns without responding to a disconnected client", () =>
    Effect.gen(function*() {
      const begun = Promise.withResolvers<void>()
      const send = yield* listen(
        requireLockToken({ inMemory: true, lock })(async ({ url }, response) => {
          if (url === "/next") return void response.end()
          begun.resolve()
          await once(response, "close")
        })
      )
      const old = yield* Effect.forkChild(send("PUT", "/old", "1"))
      yield* Effect.promise(() => begun.promise)
      old.interruptUnsafe()
      assert.strictEqual((yield* send("PUT", "/next", "2")).status, 200)
    }))
})

describe("The fence as a middleware before the handler", () => {
  const serve = (express: typeof express5, handler: express5.RequestHandler) =>
    listen(
      express().put("/:name", requireLockToken<express5.Request>({ inMemory: true, lock, waitMillisMax: 300 }), handler)
    )

  it.live.each([["Express 4", express4], ["Express 5", express5]] as const)(
    "%s closes the connection and admits the next holder if the handler fails mid-response",
    ([, express]) =>
      Effect.gen(function*() {
        const send = yield* serve(express, ({ path }, response) => {
          if (path === "/next") return void response.end()
          response.write("so far")
          throw Object.assign(new Error("full"), { stack: "" })
        })
        yield* Effect.exit(send("PUT", "/old", "1"))
        assert.strictEqual((yield* send("PUT", "/next", "2")).status, 200)
      })
  )

  it.live("later holders wait five minutes if the client disconnects and the response never ends", () =>
    Effect.gen(function*() {
      const [begun, gone] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      const send = yield* serve(express5, ({ path }, response) => {
        if (path === "/next") return void response.end()
        response.once("close", gone.resolve)
        begun.resolve()
      })
      const old = yield* Effect.forkChild(send("PUT", "/old", "1"))
      yield* Effect.promise(() => begun.promise)
      yield* Effect.addFinalizer(() => Effect.sync(() => vi.useRealTimers()))
      const { setTimeout: real } = globalThis
      vi.useFakeTimers({ toFake: ["setTimeout"] })
      const { setTimeout: fake } = globalThis
      old.interruptUnsafe()
      yield* Effect.promise(() => gone.promise.then(() => setImmediate()))
      globalThis.setTimeout = real
      assert.strictEqual((yield* send("PUT", "/next", "2")).status, 503)
      globalThis.setTimeout = fake
      vi.advanceTimersByTime(300_000)
      vi.useRealTimers()
      assert.strictEqual((yield* send("PUT", "/next", "2")).status, 200)
    }))
})

describe("An Effect handler", () => {
  const serve = (handler: Effect.Effect<HttpServerResponse.HttpServerResponse>) =>
    Effect.gen(function*() {
      const needsToken =
        HttpRouter.middleware(requireLockTokenEffect({ inMemory: true, lock, waitMillisMax: 300 })).layer
      const routes = Layer.provide(HttpRouter.add("PUT", "/", handler), needsToken)
      const { dispose, handler: reply } = HttpRouter.toWebHandler(routes, { disableLogger: true })
      yield* Effect.addFinalizer(() => Effect.promise(dispose))
      return (token: string) =>
        Effect.promise(() => reply(new Request("http://localhost/", { method: "PUT", headers: headersOf(token) })))
    })

  it.live("an Effect handler can be interrupted by its own timeout", () =>
    Effect.gen(function*() {
      const late = HttpServerResponse.text("late", { status: 504 })
      const limited = Effect.timeoutOrElse(Effect.never, { duration: 10, orElse: () => Effect.succeed(late) })
      assert.strictEqual((yield* (yield* serve(limited))("1")).status, 504)
    }))

  it.live("an Effect handler stays inside the fence until its response stream ends", () =>
    Effect.gen(function*() {
      const finish = yield* Deferred.make<void>()
      const parts = Stream.concat(Stream.make("a"), Stream.fromEffectDrain(Deferred.await(finish)))
      const send = yield* serve(Effect.succeed(HttpServerResponse.stream(Stream.encodeText(parts))))
      const first = yield* send("1")
      assert.strictEqual((yield* send("2")).status, 503)
      yield* Deferred.succeed(finish, undefined)
      assert.strictEqual(yield* Effect.promise(() => first.text()), "a")
      assert.strictEqual((yield* send("2")).status, 200)
    }))
})
