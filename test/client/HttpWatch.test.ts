/**
 * An HTTP watch resumes on another node when its current node stops sending without closing the stream. A watch fails
 * only if no node has responded yet.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import { TestClock } from "effect/testing"
import { kind } from "../../src/api/ProblemKinds.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import * as HttpTransport from "../../src/client/transport/HttpTransport.ts"
import { statusOfNobody } from "./HttpCluster.ts"

const encoder = new TextEncoder()

type Controller = ReadableStreamDefaultController<Uint8Array>

const at = (controller: Controller, id: string) =>
  controller.enqueue(encoder.encode(`id: ${id}\nevent: at\ndata: {}\n\n`))

interface Streamed {
  readonly host: string
  readonly after: string | null
  readonly words: string | null
  readonly controller: Controller
}

/**
 * Nodes that stream what the test sends on each connection. Nodes that are down refuse connections.
 */
const makeNodes = (hosts: ReadonlyArray<string>, version?: string) => {
  const versionHeader = version === undefined ? {} : { "holdfast-api": version }
  const down = new Set<string>()
  /** The status of `/readyz` at the nodes where it is not 200. */
  const readiness = new Map<string, number>()
  const streams: Array<Streamed> = []
  const fakeFetch = (input: unknown, init?: RequestInit): Promise<Response> => {
    const { hostname: host, pathname, searchParams } = new URL(String(input))
    if (down.has(host)) return Promise.reject(new TypeError("fetch failed"))
    if (pathname === "/readyz") {
      const status = readiness.get(host) ?? 200
      const body = status === 503 ? { ...kind("no-leader"), detail: "", retryAfterMs: 1_000 } : { ready: true }
      const headers = {
        "content-type": status === 503 ? "application/problem+json" : "application/json",
        "retry-after": "1"
      }
      return Promise.resolve(new Response(JSON.stringify(body), { status, headers }))
    }
    if (!pathname.includes("events")) {
      const headers = { "content-type": "application/json", ...versionHeader }
      return Promise.resolve(new Response(JSON.stringify({ ...statusOfNobody, state: "LEADER" }), { headers }))
    }
    const after = new Headers(init?.headers).get("last-event-id")
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => void streams.push({ host, after, words: searchParams.get("words"), controller })
    })
    init?.signal?.addEventListener("abort", () => streams.at(-1)!.controller.error(new TypeError("aborted")))
    return Promise.resolve(new Response(body, { headers: { "content-type": "text/event-stream", ...versionHeader } }))
  }
  const watch = Stream.unwrap(Effect.map(ClientTransport, (transport) => transport.watch(""))).pipe(
    Stream.provide(HttpTransport.layer(hosts.map((host) => ({ url: `http://${host}`, headers: Effect.succeed({}) })))),
    Stream.provide(Layer.succeed(FetchHttpClient.Fetch, fakeFetch as typeof fetch))
  )
  return { down, readiness, streams, watch }
}

/** Lets pending promises settle. */
const turns = Effect.promise(() => new Promise((resolve) => setImmediate(() => setImmediate(resolve))))

const pass = (millis: number) =>
  Effect.replicateEffect(Effect.andThen(TestClock.adjust(500), turns), millis / 500, { discard: true })

describe("A watch over HTTP", () => {
  it.effect("a watch leaves an unresponsive node and resumes on another node after the last event", () =>
    Effect.gen(function*() {
      const { streams, watch } = makeNodes(["one", "two"])
      const received: Array<string> = []
      const consume = Stream.runForEach(watch, ({ id }) => Effect.sync(() => void received.push(id)))
      const watching = yield* Effect.forkChild(consume, { startImmediately: true })
      yield* pass(500)
      at(streams[0]!.controller, "1.0")
      yield* pass(15_000)
      at(streams[0]!.controller, "2.0")
      yield* pass(29_000)
      assert.lengthOf(streams, 1)
      yield* pass(2000)
      assert.deepStrictEqual(streams.map(({ after, host }) => [host, after]), [["one", null], ["two", "2.0"]])
      at(streams[1]!.controller, "3.0")
      yield* pass(500)
      assert.deepStrictEqual(received, ["1.0", "2.0", "3.0"])
      yield* Fiber.interrupt(watching)
    }))

  it.effect.each([[503, [["one", null], ["two", "2.0"]]], [200, [["one", null]]], [404, [["one", null]]]] as const)(
    "an idle watch leaves its node only if the node reports that it is not ready: %j",
    ([status, expected]) =>
      Effect.gen(function*() {
        const { readiness, streams, watch } = makeNodes(["one", "two"])
        const watching = yield* Effect.forkChild(Stream.runDrain(watch), { startImmediately: true })
        readiness.set("one", status)
        yield* pass(500)
        at(streams[0]!.controller, "1.0")
        yield* pass(15_000)
        assert.lengthOf(streams, 1)
        at(streams[0]!.controller, "2.0")
        yield* pass(2_000)
        assert.deepStrictEqual<unknown>(streams.map(({ after, host }) => [host, after]), expected)
        yield* Fiber.interrupt(watching)
      })
  )

  it.effect("a watch sends `words=2`, also if a proxy drops the version header", () =>
    Effect.gen(function*() {
      for (const version of ["6", undefined]) {
        const { streams, watch } = makeNodes(["one"], version)
        const watching = yield* Effect.forkChild(Stream.runDrain(watch), { startImmediately: true })
        yield* pass(500)
        assert.deepStrictEqual(streams.map((one) => one.words), ["2"])
        yield* Fiber.interrupt(watching)
      }
    }))

  it.effect("a watch fails on a node of an unsupported release, and names the oldest supported one", () =>
    Effect.gen(function*() {
      const { message } = yield* Effect.flip(Stream.runDrain(makeNodes(["one"], "5").watch))
      assert.include(message, "http://one (runs a release before 0.9.0")
    }))

  it.effect("a watch reports a gap if its stream ends before the first event", () =>
    Effect.gen(function*() {
      const { streams, watch } = makeNodes(["one"])
      const received: Array<unknown> = []
      const watching = yield* Effect.forkChild(
        Stream.runForEach(watch, (event) => Effect.sync(() => void received.push(event))),
        { startImmediately: true }
      )
      yield* pass(500)
      streams[0]!.controller.close()
      yield* pass(1000)
      at(streams[1]!.controller, "7.0")
      at(streams[1]!.controller, "8.0")
      yield* pass(500)
      assert.deepStrictEqual(received, [
        { id: "7.0", event: "gap", data: { after: "0.0", reason: "unknown" } },
        { id: "7.0", event: "at", data: {} },
        { id: "8.0", event: "at", data: {} }
      ])
      yield* Fiber.interrupt(watching)
    }))

  it.effect("a watch skips an undecodable event and reports a gap", () =>
    Effect.gen(function*() {
      const { streams, watch } = makeNodes(["one"])
      const received: Array<unknown> = []
      const watching = yield* Effect.forkChild(
        Stream.runForEach(watch, (event) => Effect.sync(() => void received.push(event))),
        { startImmediately: true }
      )
      yield* pass(500)
      at(streams[0]!.controller, "7.0")
      yield* pass(500)
      streams[0]!.controller.enqueue(encoder.encode("id: 8.0\nevent: at\ndata: {oops\n\n"))
      yield* pass(1000)
      assert.deepStrictEqual(streams.map(({ after }) => after), [null, null])
      at(streams[1]!.controller, "9.0")
      yield* pass(500)
      assert.deepStrictEqual(received, [
        { id: "7.0", event: "at", data: {} },
        { id: "7.0", event: "gap", data: { after: "7.0", reason: "unknown" } },
        { id: "9.0", event: "at", data: {} }
      ])
      yield* Fiber.interrupt(watching)
    }))

  it.effect("a watch fails if no node responds initially, but keeps retrying once a node has responded", () =>
    Effect.gen(function*() {
      const { down, streams, watch } = makeNodes(["one", "two"])
      down.add("one").add("two")
      const error = yield* Effect.flip(Stream.runDrain(watch))
      assert.match(error.message, /^no node is reachable at http:\/\/one \(.*\), http:\/\/two \(/)
      down.clear()
      const watching = yield* Effect.forkChild(Stream.runDrain(watch), { startImmediately: true })
      yield* pass(500)
      // The node has responded, but its stream has sent no event.
      streams[0]!.controller.close()
      down.add("one").add("two")
      yield* pass(5000)
      assert.isUndefined(watching.pollUnsafe())
      down.clear()
      yield* pass(2000)
      assert.lengthOf(streams, 2)
      yield* Fiber.interrupt(watching)
    }))
})
