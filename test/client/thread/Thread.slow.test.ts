/**
 * The renewal thread against mock nodes. To the thread, a lease without heartbeats has a blocked event loop. Each test
 * of a missing request waits for several requests of another lease.
 */
import { assert, it } from "@effect/vitest"
import { Array, Effect, Redacted } from "effect"
import { writeFileSync } from "node:fs"
import { createServer, type IncomingMessage, type RequestListener } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { connect } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { createServer as createRpcServer } from "node:tls"
import { SessionId } from "../../../src/api/FieldSchemas.ts"
import * as Wire from "../../../src/api/rpc/Wire.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import {
  type HttpTarget,
  type Lease,
  never,
  type Report,
  type Route,
  SharedTimes,
  Slot
} from "../../../src/client/thread/Protocol.ts"
import { RenewalThread } from "../../../src/client/thread/RenewalThread.ts"
import * as SharedWorker from "../../../src/client/thread/SharedWorker.ts"
import { byTrustStore } from "../../../src/client/transport/TlsVerification.ts"
import { listen } from "../../support/Listener.ts"
import { stub } from "../../support/Stub.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilTrue } from "../../support/Until.ts"

const key = newKey([])

interface NodeOptions {
  readonly isTls?: boolean
  /** Decides when to send the response. */
  readonly respond?: (send: () => void) => unknown
  readonly statusOf?: (request: IncomingMessage) => number
}

/** Records each request, and the sessions of those that succeed. */
const startNode = Effect.fnUntraced(function*({ isTls, respond = (send) => send(), statusOf }: NodeOptions = {}) {
  const sessions: Array<string> = []
  const requests: Array<Pick<IncomingMessage, "headers" | "url"> & { readonly size: number }> = []
  const listener: RequestListener = async (request, response) => {
    const body = JSON.parse(await text(request))
    const all: ReadonlyArray<{ readonly session: string }> = body.sessions ?? [body]
    requests.push({ headers: request.headers, url: request.url, size: all.length })
    response.statusCode = statusOf?.(request) ?? 200
    if (response.statusCode !== 200) return response.end("{}")
    sessions.push(...all.map(({ session }) => session))
    const result = { ttlMs: 60_000, expiresInMs: 60_000 }
    return respond(() => response.end(JSON.stringify(body.sessions ? { results: all.map(() => result) } : result)))
  }
  const tls = { key: key.privateKey, cert: key.certificate }
  const { acceptedConnections, port } = yield* listen(isTls ? createTlsServer(tls, listener) : createServer(listener))
  const url = `http://127.0.0.1:${port}`
  const target: HttpTarget = { host: "127.0.0.1", port, address: url, url, headers: {}, verifiers: [] }
  return { target, sessions, requests, acceptedConnections }
})

const startedAt = 1_000_000

const startClient = Effect.fnUntraced(function*(targets: Route["targets"], trustStore?: Route["trustStore"]) {
  const port = yield* Effect.acquireRelease(
    Effect.sync(() => SharedWorker.connect((error) => assert.fail(error.stack))!),
    ({ close }) => Effect.sync(close)
  )
  port.send({ route: { targets, trustStore } })
  let id = 0
  const watch = (
    session: string,
    slots: Partial<Record<keyof typeof Slot, number>> = {},
    lease: Partial<Lease> = {}
  ) => {
    const times = new SharedTimes()
    const all = { heartbeatAt: startedAt, idleAt: startedAt, renewedAt: startedAt, renewUntil: Infinity, ...slots }
    for (const [slot, millis] of Object.entries(all)) times.set(Slot[slot as keyof typeof Slot], millis)
    const timing = { renewMillis: 50, heartbeatMillis: 10 }
    port.send({ lease: { id: ++id, memory: times.memory, session, group: new Uint8Array(), ...timing, ...lease } })
    return times
  }
  let report: Report | null = null
  const nextReport = Effect.map(untilTrue(() => (report = port.receive()) !== null), () => report!)
  return { watch, nextReport, close: port.close }
})

/** Due at once, and not again during a test. A failed attempt is repeated after a second. */
const dueOnce = [{ renewedAt: startedAt - 600_000 }, { renewMillis: 600_000 }] as const

it.live("The thread renews only a due, live session with a lock and progress, whose event loop needs help", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode()
    const running = { renewMillis: 600_000, heartbeatMillis: 60_000 }
    const cases: Readonly<Record<string, readonly [slots: object, lease?: object]>> = {
      "overdue, idle loop": [{ renewedAt: 0 }, running],
      "due, busy loop": [{ renewedAt: startedAt - 600_000, idleAt: 0 }, running],
      "overdue, busy loop": [{ renewedAt: 0, idleAt: 0 }, running],
      "not due": [{}, { renewMillis: 59_000 }],
      "no lock": [{ renewUntil: never }],
      "no progress": [{ renewUntil: startedAt + 10 }],
      "over": [{ heartbeatAt: never }],
      "past its lease": [{ renewedAt: 0 }],
      "blocked": [{}]
    }
    for (const [name, args] of Object.entries(cases)) (yield* startClient([target])).watch(name, ...args)
    yield* untilTrue(() => sessions.filter((name) => name === "blocked").length >= 5)
    assert.deepStrictEqual(new Set(sessions), new Set(["overdue, busy loop", "past its lease", "blocked"]))
  }))

it.live("The thread reports a slow response with the time of its request", () =>
  Effect.gen(function*() {
    const { target } = yield* startNode({ respond: (send) => setTimeout(send, 500) })
    const { nextReport, watch } = yield* startClient([target])
    const before = performance.now()
    watch("blocked", ...dueOnce)
    const { reply, sentAt } = yield* nextReport
    assert.propertyVal(reply, "status", 200)
    assert.isAtMost(sentAt - startedAt, performance.now() - before - 499)
  }))

it.live.each([["hangs", { respond: () => {} }], ["rejects it", { statusOf: () => 503 }]] as const)(
  "The thread renews at another node if the first one %s",
  ([, options]) =>
    Effect.gen(function*() {
      const [faulty, healthy] = [yield* startNode(options), yield* startNode()]
      const { watch } = yield* startClient([faulty.target, healthy.target])
      watch("blocked", ...dueOnce)
      yield* untilTrue(() => healthy.sessions.length > 0)
      assert.isAbove(faulty.acceptedConnections(), 0)
    })
)

it.live("The thread renews a client's sessions in batches of 1,000, with one connection for each", () =>
  Effect.gen(function*() {
    const { acceptedConnections, requests, sessions, target } = yield* startNode()
    const { nextReport, watch } = yield* startClient([target])
    // These have used half of their interval, so they only join the batch of a session that is due.
    for (const at of Array.range(1, 1_200)) watch(`early ${at}`, { renewedAt: startedAt - 300_000 }, dueOnce[1])
    watch("due", ...dueOnce)
    yield* Effect.andThen(nextReport, nextReport)
    assert.deepStrictEqual(new Set(requests.map(({ size }) => size)), new Set([1_000, 201]))
    assert.deepStrictEqual([new Set(sessions).size, acceptedConnections()], [1_201, requests.length])
  }))

it.live.each([404, 503])(
  "The thread renews sessions singly behind a gateway that fails batches with %d",
  (status) =>
    Effect.gen(function*() {
      const { sessions, target } = yield* startNode({ statusOf: ({ url }) => url!.endsWith("-many") ? status : 200 })
      const { watch } = yield* startClient([target])
      watch("early", { renewedAt: startedAt - 300_000 }, dueOnce[1])
      watch("due", ...dueOnce)
      yield* untilTrue(() => sessions.includes("early") && sessions.includes("due"))
    })
)

it.live("The thread keeps serving a client after another one has closed", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode()
    const [first, second] = [yield* startClient([target]), yield* startClient([target])]
    first.close()
    second.watch("second")
    yield* untilTrue(() => sessions.length >= 5)
  }))

it.live("The thread follows its client to a new connection, and gets fresh computed headers", () =>
  Effect.gen(function*() {
    const [first, second] = [yield* startNode(), yield* startNode()]
    const thread = yield* RenewalThread.make(stub({ now: startedAt }), Effect.runFork)
    thread.connected(stub({ route: { targets: [first.target] } }))
    thread.watch(SessionId.make(Redacted.make("s".repeat(22))), 150, startedAt)!.renewUntil(Infinity)
    yield* untilTrue(() => first.sessions.length > 0)
    let generation = 0
    const routeOf = (): Route => ({ targets: [{ ...second.target, headers: { generation: String(++generation) } }] })
    thread.connected(stub({ route: routeOf(), freshRoute: Effect.sync(routeOf) }))
    for (const [millis, expected] of [[null, "1"], [0, "2"], [29_999, "2"], [30_000, "3"]] as const) {
      if (millis !== null) thread.refresh(startedAt + millis)
      assert.strictEqual(String(generation), expected)
      yield* untilTrue(() => second.requests.at(-1)?.headers["generation"] === expected)
    }
  }))

it.live("The thread sends nothing to a server that no credentials verify, and tries the CA after the pin", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode({ isTls: true })
    const otherPin = { pin: "0".repeat(32), key: null, own: null }
    const replyWith = Effect.fnUntraced(function*(session: string, ...verifiers: HttpTarget["verifiers"]) {
      const { nextReport, watch } = yield* startClient([{ ...target, name: "holdfast", verifiers }])
      watch(session, ...dueOnce)
      return (yield* nextReport).reply
    })
    assert.property(yield* replyWith("other pin", otherPin), "error")
    assert.property(yield* replyWith("unknown CA", byTrustStore), "error")
    assert.property(yield* replyWith("pin", { ...otherPin, pin: key.pin }), "status")
    assert.property(yield* replyWith("CA", otherPin, { ...byTrustStore, ca: key.certificate }), "status")
    assert.deepStrictEqual(new Set(sessions), new Set(["pin", "CA"]))
  }))

it.live("The thread trusts the default CAs of the client's thread", () =>
  Effect.gen(function*() {
    const { target } = yield* startNode({ isTls: true })
    const targets = [{ ...target, name: "holdfast", verifiers: [byTrustStore] }]
    const { nextReport, watch } = yield* startClient(targets, [key.certificate])
    watch("blocked", ...dueOnce)
    assert.property((yield* nextReport).reply, "status")
  }))

it.live("The thread reads a token file again for HTTP and RPC, and keeps its token while the file is empty", () =>
  Effect.gen(function*() {
    const file = join(yield* tempDir, "token")
    const { requests, target } = yield* startNode({ isTls: true })
    const verifiers = [{ pin: key.pin, key: "old.old.old", own: null, file }]
    writeFileSync(file, "")
    const http = yield* startClient([{ ...target, verifiers, headers: { authorization: "Bearer old.old.old" } }])
    http.watch("http")
    yield* untilTrue(() => requests.at(-1)?.headers.authorization === "Bearer old.old.old")
    writeFileSync(file, "newer.newer.newer\n")
    yield* untilTrue(() => requests.at(-1)?.headers.authorization === "Bearer newer.newer.newer")

    const received: Array<Buffer> = []
    const tls = { key: key.privateKey, cert: key.certificate }
    const { port } = yield* listen(createRpcServer(tls, (socket) => {
      socket.on("error", () => {}).on("data", (data: Buffer) => received.push(data))
    }))
    const [keyMagic, preamble] = [Uint8Array.from(Wire.encodeKey("").subarray(0, -2)), Wire.streamPreamble(2)]
    const rpc = yield* startClient([{ host: "127.0.0.1", port, address: "", verifiers, keyMagic, preamble }])
    rpc.watch("rpc", ...dueOnce)
    yield* untilTrue(() => received.length > 0)
    assert.strictEqual(received[0]!.indexOf(Buffer.concat([Wire.encodeKey("newer.newer.newer"), preamble])), 0)
  }))

it.live("The thread reaches a node through a forwarding proxy and through a tunnel, with the proxy's credentials", () =>
  Effect.gen(function*() {
    const [forwarder, node] = [yield* startNode(), yield* startNode({ isTls: true })]
    const tunnels: Array<unknown> = []
    const { port } = yield* listen(
      createServer().on("connect", ({ headers, url }, socket) => {
        tunnels.push([url, headers["proxy-authorization"]])
        const upstream = connect(node.target.port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"))
        socket.on("error", () => {}).pipe(upstream).on("error", () => {}).pipe(socket)
      })
    )
    const proxy = { host: "127.0.0.1", isTls: false, headers: { "proxy-authorization": "Basic eDp5" } }
    const verifiers = [{ ...byTrustStore, pin: key.pin }]
    for (const target of [
      { ...node.target, proxy: { ...proxy, port: forwarder.target.port, isTunnel: false } },
      { ...node.target, verifiers, proxy: { ...proxy, port, isTunnel: true } }
    ]) {
      const { nextReport, watch } = yield* startClient([target])
      watch("blocked", ...dueOnce)
      assert.include((yield* nextReport).reply, { status: 200 })
    }
    assert.strictEqual(forwarder.requests[0]?.url, `${node.target.url}/v1/sessions/renew`)
    assert.include(forwarder.requests[0]?.headers, proxy.headers)
    assert.deepStrictEqual(tunnels[0], [`127.0.0.1:${node.target.port}`, "Basic eDp5"])
    assert.notProperty(node.requests[0]?.headers, "proxy-authorization")
  }))

it.live("The thread does not bypass a wrapper around fetch whose path the client has not observed", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode()
    const wrapped = yield* startClient([{ ...target, fetchSource: String((url: string) => fetch(url)) }])
    const plain = yield* startClient([{ ...target, fetchSource: String(fetch) }])
    wrapped.watch("wrapped")
    plain.watch("plain")
    yield* untilTrue(() => sessions.length >= 5)
    assert.deepStrictEqual(new Set(sessions), new Set(["plain"]))
  }))
