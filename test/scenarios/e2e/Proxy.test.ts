/**
 * HTTP clients and a node behind a real nginx: a wait outlasts the proxy's timeout, events arrive immediately, names
 * keep their slashes, and the API reference page can make changes under a host name.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { OwnOrigins } from "../../../src/ports/http/CrossOriginCheck.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import * as Browser from "../../support/Browser.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { has } from "../../support/Prerequisite.ts"
import * as Nginx from "../../support/servers/Nginx.ts"
import { TestCluster } from "../../support/TestCluster.ts"
import { until } from "../../support/Until.ts"

/** In seconds. Far below nginx's default of 60, so that a test can outlast it, but longer than a machine stall. */
const proxyTimeoutSeconds = 4

interface Reply {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

/** A proxy may send its own response, which is not JSON. */
const call = (method: string, url: string, body?: object): Effect.Effect<Reply> =>
  Effect.promise(async (signal) => {
    const headers = { "content-type": "application/json" }
    const response = await fetch(url, { method, headers, signal, ...(body && { body: JSON.stringify(body) }) })
    const isJson = response.headers.get("content-type")?.includes("json") === true
    return { status: response.status, body: isJson ? Object(await response.json()) : {} }
  })

/** The one node, directly and through nginx. */
const startProxy = Effect.fnUntraced(function*(location = "/", more = "") {
  const { nodes: [node], settled } = yield* TestCluster
  yield* settled()
  const address = `127.0.0.1:${node!.httpPort}`
  return { node: `http://${address}/`, nginx: `http://${yield* Nginx.start({ upstreams: [address], location, more })}` }
})

const waiting = { ttlMs: 30_000, waitMs: 60_000 }

/** Repeats the request until the response is no longer "still waiting". */
const acquireWithPolling = Effect.fnUntraced(function*(url: string, wanted: object) {
  for (let polls = 1, asked: object = { ...wanted, pollMs: 1000 };; polls++) {
    const response = yield* call("POST", `${url}/v1/locks/acquire`, asked)
    if (response.status !== 202) return { response, polls }
    asked = { ...asked, session: response.body["session"], owner: response.body["owner"] }
  }
})

const queued = (node: string, name: string, count: number) =>
  until(
    `${count} wait`,
    Effect.map(
      call("GET", `${node}v1/lock?name=${encodeURIComponent(name)}`),
      ({ body }) => body["queueLength"] === count || null
    )
  )

const options = { excludeTestServices: true, timeout: 60_000 }

describe.runIf(has("nginx"))("A node behind nginx", () => {
  layer(TestCluster.layerWith(1, []), options)((it) => {
    it.effect("a long-polling waiter keeps its queue position beyond the proxy's response timeout", () =>
      Effect.gen(function*() {
        const { nginx, node } = yield* startProxy("/", `proxy_read_timeout ${proxyTimeoutSeconds}s;`)
        const name = "jobs/busy"
        const held = yield* call("POST", `${nginx}/v1/locks/acquire`, { name, ttlMs: 600_000 })
        const first = yield* Effect.forkChild(acquireWithPolling(nginx, { ...waiting, name }))
        yield* queued(node, name, 1)
        const second = yield* Effect.forkChild(call("POST", `${node}v1/locks/acquire`, { ...waiting, name }))
        yield* queued(node, name, 2)
        // Without long polling, the proxy aborts the request and the node removes it from the queue.
        const ended = yield* call("POST", `${nginx}/v1/locks/acquire`, { ...waiting, name })
        assert.strictEqual(ended.status, 504)
        yield* queued(node, name, 2)
        yield* call("POST", `${nginx}/v1/locks/release`, { name, ...credentials(held) })
        const { response, polls } = yield* Fiber.join(first)
        assert.strictEqual(response.status, 200)
        assert.isAbove(polls, 1)
        assert.isUndefined(second.pollUnsafe())
        yield* call("POST", `${nginx}/v1/locks/release`, { name, ...credentials(response) })
        assert.strictEqual((yield* Fiber.join(second)).status, 200)
      }))

    it.effect("events pass through nginx without being buffered", () =>
      Effect.gen(function*() {
        const { nginx, node } = yield* startProxy()
        const stream = yield* Effect.promise((signal) => fetch(`${nginx}/v1/events?prefix=seen`, { signal }))
        const reader = stream.body!.pipeThrough(new TextDecoderStream()).getReader()
        let received = ""
        const readChunk = Effect.map(Effect.promise(() => reader.read()), ({ value = "" }) => received += value)
        const subscribed = (event: string) =>
          Effect.repeat(readChunk, { until: () => received.includes(`event: ${event}`) })
        yield* subscribed("at")
        yield* call("POST", `${node}v1/locks/acquire`, { name: "seen", ttlMs: 1000 })
        yield* subscribed("granted")
        assert.match(received, /event: at.*event: granted/s)
        yield* Effect.promise(() => reader.cancel())
      }))

    it.effect("a lock name with a slash works in the body or query, although nginx decodes it in paths", () =>
      Effect.gen(function*() {
        const nginx = `${(yield* startProxy("/locks/")).nginx}/locks`
        const decoded = yield* call("POST", `${nginx}/v1/locks/a%2Fb/acquire`, { ttlMs: 5000 })
        assert.strictEqual(decoded.status, 404)
        assert.include(decoded.body["detail"], "a proxy in front of the node may have decoded it")
        const granted = yield* call("POST", `${nginx}/v1/locks/acquire`, { name: "a//b", ttlMs: 5000 })
        assert.strictEqual(granted.body["name"], "a//b")
        const seen = yield* call("GET", `${nginx}/v1/lock?name=a%2F%2Fb`)
        assert.strictEqual(seen.body["lastToken"], granted.body["token"])
      }))
  })
})

describe.runIf(has("nginx", Browser.program))("The API reference page behind nginx", () => {
  it.live("the API reference page acquires a lock through nginx under a host name in `ownOrigins`", () =>
    Effect.gen(function*() {
      const [port = 0] = yield* freePorts(1)
      const address = yield* Nginx.start({ upstreams: [`127.0.0.1:${port}`] })
      const url = `http://${address.replace("127.0.0.1", "locks.localhost")}`
      const node = HttpTestServer.layer({ port }).pipe(Layer.provide(Layer.succeed(OwnOrigins, new Set([url]))))
      yield* Layer.build(node)
      const { page } = yield* Browser.open(`${url}/docs#locks.acquire`)
      const answered = page.waitForResponse((response) => response.url().endsWith("/acquire"))
      yield* Effect.promise(() => page.getByRole("button", { name: "Send" }).click())
      const response = yield* Effect.promise(() => answered)
      assert.strictEqual(response.url(), `${url}/v1/locks/nightly-report/acquire`)
      assert.strictEqual(response.status(), 200, yield* Effect.promise(() => response.text()))
    }).pipe(Effect.scoped))
})

const credentials = ({ body: { session, token } }: Reply) => ({ session, token })
