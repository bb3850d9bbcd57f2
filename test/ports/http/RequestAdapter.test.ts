/** What the adapter between `node:http` and Effect does for every route: bodies, early responses and disconnects. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch, Layer, Logger, Stream } from "effect"
import { HttpServer, HttpServerRequest, HttpServerResponse } from "effect/http"
import type { Socket } from "node:net"
import { ClientMemory, CurrentClientMemory } from "../../../src/net/ClientMemory.ts"
import * as HttpServerLayer from "../../../src/ports/http/HttpServerLayer.ts"
import type { ServerRequest } from "../../../src/ports/http/ServerRequest.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { untilTrue } from "../../support/Until.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, exchange, open, parse, post, send } from "./RawHttp.ts"

type Handler = (request: ServerRequest) => Effect.Effect<HttpServerResponse.HttpServerResponse>

/** Starts a server that records its requests. */
const serve = Effect.fnUntraced(function*(handler: Handler) {
  const memory = new ClientMemory(100_000_000)
  const services = yield* Layer.build(Layer.provide(HttpServerLayer.layer({ host: "127.0.0.1", port: 0 }), [
    serverDefaults,
    Layer.succeed(CurrentClientMemory, memory)
  ]))
  const requests: Array<ServerRequest> = []
  const app = Effect.flatMap(HttpServerRequest.HttpServerRequest, (request) => {
    requests.push(request as ServerRequest)
    return Effect.interruptible(handler(request as ServerRequest))
  })
  yield* Effect.provide(HttpServer.serveEffect(app), services)
  return { memory, port: yield* Effect.provide(HttpTestServer.port, services), requests }
})

/** A connection, and the text that it has received so far. */
const connect = Effect.fnUntraced(function*(port: number) {
  const client = { socket: yield* open(port), received: "" }
  client.socket.setEncoding("utf8").on("data", (text) => client.received += text)
  return client
})

const reply = (text: string) => Effect.succeed(HttpServerResponse.text(text))
const echoUrl: Handler = ({ url }) => reply(`<${url}>`)
const urlsIn = (received: string): ReadonlyArray<string> => received.match(/(?<=<)[^>]+/g) ?? []
const headOf = (headers: Readonly<Record<string, string>>) => encode({ target: "/early", headers })
const last = encode({ target: "/last", headers: { connection: "close" } })

/** Pipelines a request behind one that is answered later. Returns what the client receives until the server closes. */
const sendBehindSlowRequest = Effect.fnUntraced(function*(bytes: Buffer, handler: Handler) {
  const done = yield* Latch.make()
  const { port, requests } = yield* serve((request) =>
    request.url === "/slow" ? Effect.andThen(done.await, echoUrl(request)) : handler(request)
  )
  const client = yield* connect(port)
  client.socket.write(Buffer.concat([encode({ target: "/slow" }), bytes]))
  yield* untilTrue(() => requests.length === 2)
  yield* send(port, { target: "/other" })
  yield* done.open
  yield* untilTrue(() => client.socket.closed)
  return client.received
})

describe("A response that precedes its request's body", () => {
  it.live("the connection serves the next request if the body is short enough to discard", () =>
    Effect.gen(function*() {
      const client = yield* connect((yield* serve(echoUrl)).port)
      client.socket.write(headOf({ "content-length": "200000" }))
      yield* untilTrue(() => client.received.includes("</early>"))
      client.socket.write(Buffer.concat([Buffer.alloc(200_000), last]))
      yield* untilTrue(() => client.socket.closed)
      assert.deepStrictEqual(urlsIn(client.received), ["/early", "/last"])
    }))

  it.live.each(
    [
      ["is announced as long", { "content-length": "8000000" }, "", "close"],
      ["turns out to be long", { "transfer-encoding": "chunked" }, "7a1200\r\n", "keep-alive"]
    ] as const
  )(
    "the client gets it, and the server stops reading, if the body %s",
    ([, headers, prefix, connection]) =>
      Effect.gen(function*() {
        const { port, requests } = yield* serve(echoUrl)
        const bytes = Buffer.concat([headOf(headers), Buffer.from(prefix), Buffer.alloc(8_000_000)])
        const received = yield* exchange(port, bytes)
        assert.deepStrictEqual([urlsIn(received), parse(received).headers["connection"]], [["/early"], connection])
        assert.isBelow(requests[0]!.source.socket.bytesRead, 1_000_000)
      })
  )

  it.live("a client that waits for `100 Continue` gets only the response, and loses its connection", () =>
    Effect.gen(function*() {
      const { port } = yield* serve(echoUrl)
      const { headers, status } = parse(
        yield* exchange(port, headOf({ "content-length": "9", expect: "100-continue" }))
      )
      assert.deepStrictEqual([status, headers["connection"]], [200, "close"])
    }))

  it.live.each([["GET", ["/slow", "/early"]], ["HEAD", ["/slow"]]] as const)(
    "for %s, the connection closes only after the response to an earlier request",
    ([method, urls]) =>
      Effect.gen(function*() {
        const early = encode({ method, target: "/early", headers: { "content-length": "8000000" } })
        const received = yield* sendBehindSlowRequest(early, echoUrl)
        assert.deepStrictEqual([urlsIn(received), received.match(/ 200 OK/g)?.length], [urls, 2])
      })
  )

  it.live("after a streamed response, the server stops reading a long body", () =>
    Effect.gen(function*() {
      const response = HttpServerResponse.stream(Stream.make(Buffer.from("<part>")))
      const { port, requests } = yield* serve(() => Effect.succeed(response))
      const head = Buffer.concat([headOf({ "transfer-encoding": "chunked" }), Buffer.from("7a1200\r\n")])
      const received = yield* exchange(port, Buffer.concat([head, Buffer.alloc(8_000_000)]))
      assert.deepStrictEqual(urlsIn(received), ["part"])
      assert.isBelow(requests[0]!.source.socket.bytesRead, 1_000_000)
    }))
})

describe("A large body", () => {
  it.live("the server pauses until the handler reads it, and counts it until the response", () =>
    Effect.gen(function*() {
      const [reads, responds] = [yield* Latch.make(), yield* Latch.make()]
      const { memory, port, requests } = yield* serve(Effect.fnUntraced(function*({ source }) {
        yield* reads.await
        const body = yield* source.readBody(1_000_000)
        yield* responds.await
        return HttpServerResponse.text(`<${body?.length}>`)
      }))
      const client = yield* connect(port)
      client.socket.write(encode(post("/", "x".repeat(1_000_000))))
      yield* untilTrue(() => requests[0]?.source.socket.isPaused() === true)
      assert.isBelow(requests[0]!.source.bodyBytes, 200_000)
      yield* reads.open
      yield* untilTrue(() => memory.used === 2_000_000)
      yield* responds.open
      yield* untilTrue(() => client.received.endsWith("<1000000>") && memory.totalBytes === 0)
    }))
})

describe("A connection", () => {
  it.live("a disconnect interrupts every pending request of the connection, and no other", () =>
    Effect.gen(function*() {
      const interrupted: Array<string> = []
      const { port, requests } = yield* serve((request) =>
        request.url === "/done"
          ? echoUrl(request)
          : Effect.onInterrupt(Effect.never, () => Effect.sync(() => interrupted.push(request.url)))
      )
      const [closed, other] = [yield* open(port), yield* open(port)]
      closed.write(Buffer.concat(["/a", "/done", "/b", "/c"].map((target) => encode({ target }))))
      other.write(encode({ target: "/other" }))
      yield* untilTrue(() => requests.length === 5)
      closed.destroy()
      yield* untilTrue(() => interrupted.length >= 3)
      assert.sameMembers(interrupted, ["/a", "/b", "/c"])
    }))

  it.live("each request runs once, and an idle connection does not retain it", () =>
    Effect.gen(function*() {
      const { port, requests } = yield* serve(echoUrl)
      const client = yield* connect(port)
      client.socket.write(encode(post("/once", {})))
      yield* untilTrue(() => client.received !== "")
      assert.lengthOf(requests, 1)
      const { parser } = requests[0]!.source.socket as Socket & { readonly parser: { readonly incoming: unknown } }
      assert.isNull(parser.incoming)
    }))

  it.live("the authority of an absolute target replaces `Host`", () =>
    Effect.gen(function*() {
      const { port } = yield* serve(({ headers, url }) => reply(`${headers["host"]} ${url}`))
      assert.strictEqual((yield* send(port, { target: "http://locks.example:81/a?b" })).body, "locks.example:81 /a?b")
    }))
})

describe("A response that cannot be completed", () => {
  it.live("a failed stream closes the connection without the final chunk", () =>
    Effect.gen(function*() {
      const fails = yield* Latch.make()
      const failure = Stream.fromEffect(Effect.andThen(fails.await, Effect.fail("broken")))
      const body = Stream.concat(Stream.make(Buffer.from("part")), failure)
      const client = yield* connect((yield* serve(() => Effect.succeed(HttpServerResponse.stream(body)))).port)
      client.socket.write(encode({ target: "/" }))
      yield* untilTrue(() => client.received.includes("part"))
      yield* fails.open
      yield* untilTrue(() => client.socket.closed)
      assert.strictEqual(parse(client.received).body, "4\r\npart\r\n")
    }))

  it.live("a failed stream behind a pending request closes the connection after the earlier response", () =>
    Effect.gen(function*() {
      const response = HttpServerResponse.stream(Stream.fail("broken"))
      const received = yield* sendBehindSlowRequest(encode({ target: "/" }), () => Effect.succeed(response))
      assert.deepStrictEqual(urlsIn(received), ["/slow"])
    }))

  it.live("an invalid header closes the connection, and is logged", () => {
    const logged: Array<string> = []
    return Effect.gen(function*() {
      const { port } = yield* serve(() => Effect.succeed(HttpServerResponse.empty({ headers: { etag: "a\nb" } })))
      assert.strictEqual(yield* exchange(port, encode({ target: "/" })), "")
      assert.include(logged, "Cannot write an HTTP response")
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])))
  })
})

it.live("A refused WebSocket handshake has the default headers", () =>
  Effect.gen(function*() {
    const { port } = yield* serve(echoUrl)
    const { headers } = yield* send(port, {
      target: "/v1/stream",
      headers: { connection: "Upgrade", upgrade: "websocket" }
    })
    assert.include(headers, { "cache-control": "no-store", "x-content-type-options": "nosniff" })
    assert.property(headers, "holdfast-api")
  }))
