/**
 * The `Lock-Token` middlewares for node:http and for Effect's router admit the same requests and send the same
 * responses.
 */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, type Scope } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { makeFence, requireLockToken, requireLockTokenEffect } from "../../src/fencing.ts"
import { untilResult } from "../support/Until.ts"
import { headersOf, listen, replyOf, type Send } from "./support/HttpServer.ts"

type Check = (lock: string, token: number) => Effect.Effect<boolean, string>

interface Behavior {
  readonly check?: Check
  readonly mode?: "shared"
  /** What the handler behind the middleware does before it responds. */
  readonly work?: (path: string) => Effect.Effect<void>
  readonly lock?: (path: string) => string
}

type Serve = (behaviour?: Behavior) => Effect.Effect<Send, never, Scope.Scope>

const theSame = (path: string) => path

const nodeHttp: Serve = ({ check, lock = theSame, mode, work = () => Effect.void } = {}) =>
  Effect.gen(function*() {
    const common = { lock: ({ url = "" }) => lock(url) }
    const checkToken = check && ((name: string, token: number) => Effect.runPromise(check(name, token)))
    const options = checkToken === undefined
      ? { ...common, inMemory: true as const }
      : mode === undefined
      ? { ...common, check: checkToken }
      : { ...common, check: checkToken, mode }
    const middleware = requireLockToken(options)
    return yield* listen((request, response) =>
      middleware(request, response, () => {
        Effect.runFork(Effect.andThen(work(request.url ?? ""), Effect.sync(() => response.end("done"))))
      })
    )
  })

const effectHttp: Serve = ({ check, lock = theSame, mode, work = () => Effect.void } = {}) =>
  Effect.gen(function*() {
    const common = { lock: ({ url }: { readonly url: string }) => lock(url) }
    const options = check === undefined
      ? { ...common, inMemory: true as const }
      : mode === undefined
      ? { ...common, check }
      : { ...common, check, mode }
    const needsToken = HttpRouter.middleware(requireLockTokenEffect(options)).layer
    const routes = HttpRouter.add("*", "/*", (request) => Effect.as(work(request.url), HttpServerResponse.text("done")))
      .pipe(Layer.provide(needsToken))
    const { dispose, handler } = HttpRouter.toWebHandler(routes, { disableLogger: true })
    yield* Effect.addFinalizer(() => Effect.promise(dispose))
    return (method, path, token) =>
      Effect.promise(async (signal) =>
        replyOf(await handler(new Request(`http://localhost${path}`, { method, headers: headersOf(token), signal })))
      )
  })

const done = { status: 200, body: "done" }

const both = [["node:http", nodeHttp], ["effect/http", effectHttp]] as const

describe.each(both)("The middleware for %s", (_, serve) => {
  it.live("the middleware admits the highest token and rejects an older one", () =>
    Effect.gen(function*() {
      const send = yield* serve()
      for (const token of ["33", "33", "34"]) assert.deepInclude(yield* send("PUT", "/a", token), done)
      const late = yield* send("PUT", "/a", "33")
      assert.deepInclude(late, { status: 412, type: "application/problem+json" })
      assert.deepInclude(late.body, { status: 412, title: "The lock token is out of date", highest: 34 })
      assert.deepInclude(yield* send("PUT", "/b", "1"), done)
    }))

  it.live("the middleware rejects a mutating request whose token is missing or malformed", () =>
    Effect.gen(function*() {
      const send = yield* serve()
      for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
        assert.deepInclude(yield* send(method, "/a"), { status: 428, type: "application/problem+json" })
      }
      for (
        const token of ["0", "-1", "1.5", "1e3", "0x10", "abc", "9007199254740992", "1, 2", "12345678901234567890"]
      ) {
        assert.deepInclude(yield* send("PUT", "/a", token), { status: 400 }, token)
      }
      assert.deepInclude(yield* send("GET", "/a"), done)
    }))
})

describe.each(both)("The middleware for %s", (_, serve) => {
  it.live("the middleware starts no request of a new holder until the old holder's request has completed", () =>
    Effect.gen(function*() {
      const begun = yield* Deferred.make<void>()
      const finish = yield* Deferred.make<void>()
      const order: Array<string> = []
      const work = (path: string) =>
        Effect.gen(function*() {
          order.push(`begin ${path}`)
          if (path.endsWith("old")) {
            yield* Deferred.succeed(begun, undefined)
            yield* Deferred.await(finish)
          }
          order.push(`end ${path}`)
        })
      const send = yield* serve({ work, lock: () => "one" })
      const old = yield* Effect.forkChild(send("PUT", "/old", "1"))
      yield* Deferred.await(begun)
      const later = yield* Effect.forkChild(send("PUT", "/new", "2"))
      // The old holder is rejected as soon as the new token has been seen.
      yield* untilResult(send("PUT", "/again", "1"), ({ status }) => status === 412)
      yield* Deferred.succeed(finish, undefined)
      assert.deepInclude(yield* Fiber.join(old), done)
      assert.deepInclude(yield* Fiber.join(later), done)
      const settled = order.filter((line) => !line.includes("again"))
      assert.deepStrictEqual(settled, ["begin /old", "end /old", "begin /new", "end /new"])
    }))

  it.live("the middleware checks every token of shared holders, in any order", () =>
    Effect.gen(function*() {
      const check: Check = (lock, token) =>
        token === 99 ? Effect.fail("unreachable") : Effect.succeed(lock === "/pool" && token !== 6)
      const send = yield* serve({ mode: "shared", check })
      for (const token of ["7", "5", "7"]) assert.deepInclude(yield* send("POST", "/pool", token), done)
      assert.deepInclude(yield* send("POST", "/pool", "6"), { status: 412 })
      assert.deepInclude(yield* send("POST", "/pool", "99"), { status: 503 })
    }))

  it.live("the middleware also calls `check` in exclusive mode, to reject a previous holder", () =>
    Effect.gen(function*() {
      const send = yield* serve({ check: (_, token) => Effect.succeed(token === 8) })
      assert.deepInclude(yield* send("POST", "/a", "7"), { status: 412 })
      assert.deepInclude(yield* send("POST", "/a", "8"), done)
      assert.deepInclude(yield* send("POST", "/a", "7"), { status: 412 })
    }))

  it.live("the middleware does not record a made-up token if `check` is set", () =>
    Effect.gen(function*() {
      const send = yield* serve({ check: (_, token) => Effect.succeed(token === 8) })
      assert.deepInclude(yield* send("POST", "/a", "9007199254740991"), { status: 412 })
      assert.deepInclude(yield* send("POST", "/a", "8"), done)
    }))

  it.live("the middleware checks a token again after it has waited for a previous holder", () =>
    Effect.gen(function*() {
      const begun = yield* Deferred.make<void>()
      const requested = yield* Deferred.make<void>()
      const finish = yield* Deferred.make<void>()
      let current = 1
      const work = (path: string) =>
        path === "/old" ? Effect.andThen(Deferred.succeed(begun, undefined), Deferred.await(finish)) : Effect.void
      const check: Check = (_, token) =>
        Effect.as(token === 2 ? Deferred.succeed(requested, undefined) : Effect.void, token === current)
      const send = yield* serve({ work, check, lock: () => "one" })
      const old = yield* Effect.forkChild(send("PUT", "/old", "1"))
      yield* Deferred.await(begun)
      current = 2
      const late = yield* Effect.forkChild(send("PUT", "/late", "2"))
      yield* Deferred.await(requested)
      yield* Effect.sleep("150 millis")
      current = 3
      yield* Deferred.succeed(finish, undefined)
      assert.deepInclude(yield* Fiber.join(old), done)
      assert.deepInclude(yield* Fiber.join(late), { status: 412 })
    }))
})

describe("The middleware for node:http", () => {
  it.live("the middleware admits no request after an internal error", () =>
    Effect.gen(function*() {
      const lock = () => {
        throw new Error("no name for this")
      }
      const send = yield* nodeHttp({ lock })
      assert.deepInclude(yield* send("POST", "/a", "7"), { status: 500 })
    }))

  it.live("a request whose client has already disconnected does not block the next holder", () =>
    Effect.gen(function*() {
      const requested = yield* Deferred.make<void>()
      const gone = yield* Deferred.make<void>()
      const middleware = requireLockToken({ inMemory: true, lock: () => "one", waitMillisMax: 500 })
      const send = yield* listen((request, response) => {
        const enter = () => middleware(request, response, () => response.end("done"))
        if (request.url !== "/slow") return enter()
        Effect.runFork(Deferred.succeed(requested, undefined))
        response.once("close", () => {
          enter()
          Effect.runFork(Deferred.succeed(gone, undefined))
        })
      })
      const slow = yield* Effect.forkChild(send("PUT", "/slow", "5"))
      yield* Deferred.await(requested)
      slow.interruptUnsafe()
      yield* Deferred.await(gone)
      assert.deepInclude(yield* send("PUT", "/a", "6"), done)
    }))

  it("requireLockToken requires `check` in shared mode", () => {
    // @ts-expect-error an untyped program can omit it
    assert.throws(() => requireLockToken({ lock: () => "a", mode: "shared" }), TypeError)
  })

  it("a middleware requires `check`, unless the protected data is declared to be in memory", () => {
    // @ts-expect-error an untyped program can omit it
    assert.throws(() => requireLockToken({ lock: () => "a" }), TypeError, /forgets its tokens/)
    // @ts-expect-error a separate fence forgets its tokens too
    assert.throws(() => requireLockTokenEffect({ lock: () => "a", fence: makeFence() }), TypeError)
  })
})

it.live("the middleware does not call a lock lost if its token was rejected because of eviction", () =>
  Effect.gen(function*() {
    const middleware = requireLockToken({
      inMemory: true,
      lock: ({ url = "" }) => url,
      fence: makeFence({ resourcesMax: 1 })
    })
    const send = yield* listen((request, response) => middleware(request, response, () => response.end()))
    for (const token of ["1", "2", "3"]) yield* send("PUT", `/${token}`, token)
    const { body } = yield* send("PUT", "/1", "1")
    assert.deepInclude(body, { status: 412, highest: 2 })
    assert.match(JSON.stringify(body), /has evicted .* acquire it again/)
  }))
