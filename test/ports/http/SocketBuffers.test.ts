/** Tests what the HTTP port reports to the memory budget for clients. */
import { assert, it } from "@effect/vitest"
import { Effect, Latch, Layer } from "effect"
import { HttpServer, HttpServerRequest, HttpServerResponse } from "effect/http"
import { connect } from "node:net"
import { ClientMemory, CurrentClientMemory } from "../../../src/net/ClientMemory.ts"
import * as HttpServerLayer from "../../../src/ports/http/HttpServerLayer.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"

it.live("a connection is closed if the responses behind its waiting request exceed the budget", () => {
  const memory = new ClientMemory(500_000)
  const server = Layer.provide(HttpServerLayer.layer({ host: "127.0.0.1", port: 0 }), [
    serverDefaults,
    Layer.succeed(CurrentClientMemory, memory)
  ])
  return Effect.gen(function*() {
    const { address, serve } = yield* HttpServer.HttpServer
    const large = Effect.succeed(HttpServerResponse.text("x".repeat(300_000)))
    yield* serve(
      Effect.flatMap(
        HttpServerRequest.HttpServerRequest,
        ({ url }) => url === "/wait" ? Effect.interruptible(Effect.never) : large
      )
    )
    assert("port" in address)
    const closed = yield* Latch.make()
    connect(address.port, "127.0.0.1").on("error", () => {}).on("close", () => closed.openUnsafe()).resume()
      .write(["/wait", "/large"].map((path) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`).join(""))
    yield* closed.await
    assert.deepStrictEqual([memory.evictions, memory.totalBytes], [1, 0])
  }).pipe(Effect.scoped, Effect.provide(server))
})
