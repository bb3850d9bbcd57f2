/**
 * Lock names derived from the route: a resource has one fence, however its URL is spelled.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import express, { type Request } from "express"
import { requireLockToken, requireLockTokenEffect } from "../../src/fencing.ts"
import { headersOf, listen, type Send } from "./support/HttpServer.ts"

const statuses = (send: Send, paths: ReadonlyArray<string>, token: string) =>
  Effect.forEach(paths, (path) => Effect.map(send("PUT", path, token), ({ status }) => status))

const spellings = ["/reports/a", "/reports/a?retry=1", "/reports/a?", "/reports/%61"]

describe("A lock named by route parameters", () => {
  it.live("in Express, all spellings of a URL share one fence, and different routers do not", () =>
    Effect.gen(function*() {
      const routerOf = (kind: string) =>
        express.Router().put(
          "/:id",
          requireLockToken<Request>({ inMemory: true, lock: ({ params }) => `${kind}/${params["id"]}` }),
          (_, response) => void response.end()
        )
      const send = yield* listen(express().use("/reports", routerOf("report")).use("/invoices", routerOf("invoice")))
      assert.deepStrictEqual(yield* statuses(send, ["/reports/a"], "34"), [200])
      assert.deepStrictEqual(yield* statuses(send, spellings, "33"), [412, 412, 412, 412])
      assert.deepStrictEqual(yield* statuses(send, ["/invoices/a", "/reports/b"], "33"), [200, 200])
    }))

  it.live("in Effect's router, all spellings of a URL share one fence", () =>
    Effect.gen(function*() {
      const needsToken = HttpRouter.middleware(requireLockTokenEffect({
        inMemory: true,
        lock: (_, { id }) => `report/${id}`
      })).layer
      const routes = Layer.provide(HttpRouter.add("PUT", "/reports/:id", HttpServerResponse.empty()), needsToken)
      const { dispose, handler } = HttpRouter.toWebHandler(routes, { disableLogger: true })
      yield* Effect.addFinalizer(() => Effect.promise(dispose))
      const send: Send = (method, path, token) =>
        Effect.promise(async () => {
          const { status } = await handler(
            new Request(`http://localhost${path}`, { method, headers: headersOf(token) })
          )
          return { status, type: null, body: "" }
        })
      assert.deepStrictEqual(yield* statuses(send, ["/reports/a"], "34"), [204])
      assert.deepStrictEqual(yield* statuses(send, spellings, "33"), [412, 412, 412, 412])
      assert.deepStrictEqual(yield* statuses(send, ["/reports/b"], "33"), [204])
    }))

  it.live("the middleware returns a server error if the route lacks the parameter that names the lock", () =>
    Effect.gen(function*() {
      // @ts-expect-error an untyped program cannot see that the parameter may be missing
      const needsToken = requireLockToken<Request>({ inMemory: true, lock: ({ params }) => params["id"] })
      const send = yield* listen(express().use(needsToken))
      const { body, status } = yield* send("PUT", "/reports/a", "1")
      assert.deepInclude(body, { status, title: "The lock has no name" })
    }))
})
