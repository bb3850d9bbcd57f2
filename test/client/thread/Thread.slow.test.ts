/**
 * The renewal thread against mock nodes. To the thread, a lease without heartbeats has a blocked event loop. Each test
 * of a missing request waits for several requests of another lease.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { createServer, type RequestListener } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { text } from "node:stream/consumers"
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
import * as SharedWorker from "../../../src/client/thread/SharedWorker.ts"
import { listen } from "../../support/Listener.ts"
import { untilTrue } from "../../support/Until.ts"

const key = newKey([])

/** Records the session of each request. `respond` decides when to send the response. */
const startNode = Effect.fnUntraced(function*({ isTls = false, respond = (send: () => void): unknown => send() } = {}) {
  const sessions: Array<string> = []
  const listener: RequestListener = async (request, response) => {
    sessions.push(JSON.parse(await text(request)).session)
    respond(() => response.end(`{"ttlMs":60000,"expiresInMs":60000}`))
  }
  const tls = { key: key.privateKey, cert: key.certificate }
  const { acceptedConnections, port } = yield* listen(isTls ? createTlsServer(tls, listener) : createServer(listener))
  const url = `http://127.0.0.1:${port}`
  const target: HttpTarget = { host: "127.0.0.1", port, address: url, url, headers: {}, verifiers: [] }
  return { target, sessions, acceptedConnections }
})

const startedAt = 1_000_000

const startClient = Effect.fnUntraced(function*(targets: Route["targets"], fetchSource: string | null = null) {
  const port = yield* Effect.acquireRelease(
    Effect.sync(() => SharedWorker.connect((error) => assert.fail(error.stack))),
    ({ close }) => Effect.sync(close)
  )
  port.send({ route: { targets, fetchSource } })
  const watch = (
    session: string,
    slots: Partial<Record<keyof typeof Slot, number>> = {},
    lease: Partial<Lease> = {}
  ) => {
    const times = new SharedTimes()
    const all = { heartbeatAt: startedAt, renewedAt: startedAt, renewUntil: Infinity, ...slots }
    for (const [slot, millis] of Object.entries(all)) times.set(Slot[slot as keyof typeof Slot], millis)
    const timing = { renewMillis: 50, lostMillis: 60_000, heartbeatMillis: 10 }
    const [frame, json] = [new Uint8Array(), JSON.stringify({ session })]
    port.send({ lease: { id: 1, memory: times.memory, frame, json, ...timing, ...lease } })
  }
  let report: Report | null = null
  const nextReport = Effect.map(untilTrue(() => (report = port.receive()) !== null), () => report!)
  return { watch, nextReport }
})

it.live("The thread renews only a due, live session with a lock and progress, whose event loop is blocked", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode()
    const { watch } = yield* startClient([target])
    watch("running loop", {}, { heartbeatMillis: 60_000 })
    watch("not due", {}, { renewMillis: 59_000 })
    watch("no lock", { renewUntil: never })
    watch("no progress", { renewUntil: startedAt + 40 })
    watch("over", { heartbeatAt: never })
    watch("blocked")
    yield* untilTrue(() => sessions.length >= 5)
    assert.deepStrictEqual(new Set(sessions), new Set(["blocked"]))
  }))

it.live("The thread reports a slow response with the time of its request", () =>
  Effect.gen(function*() {
    const { target } = yield* startNode({ respond: (send: () => void) => setTimeout(send, 500) })
    const { nextReport, watch } = yield* startClient([target])
    const before = performance.now()
    watch("blocked")
    const { sentAt } = yield* nextReport
    assert.isAtMost(sentAt - startedAt, performance.now() - before - 499)
  }))

it.live("The thread renews at another node while the first one hangs", () =>
  Effect.gen(function*() {
    const [hung, healthy] = [yield* startNode({ respond: () => {} }), yield* startNode()]
    const { nextReport, watch } = yield* startClient([hung.target, healthy.target])
    watch("blocked")
    assert.deepInclude(yield* nextReport, { address: healthy.target.address })
    assert.isAbove(hung.acceptedConnections(), 0)
  }))

it.live("The thread sends nothing to a server that no credentials verify, and tries the CA after the pin", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode({ isTls: true })
    const [otherPin, trustStore] = [{ pin: "0".repeat(32), key: null, own: null }, { pin: null, key: null, own: null }]
    const replyWith = Effect.fnUntraced(function*(session: string, ...verifiers: HttpTarget["verifiers"]) {
      const { nextReport, watch } = yield* startClient([{ ...target, name: "holdfast", verifiers }])
      watch(session)
      return (yield* nextReport).reply
    })
    assert.property(yield* replyWith("other pin", otherPin), "error")
    assert.property(yield* replyWith("unknown CA", trustStore), "error")
    assert.property(yield* replyWith("pin", { ...otherPin, pin: key.pin }), "status")
    assert.property(yield* replyWith("CA", otherPin, { ...trustStore, ca: key.certificate }), "status")
    assert.deepStrictEqual(new Set(sessions), new Set(["pin", "CA"]))
  }))

it.live("The thread does not bypass a wrapper around the fetch that a client uses", () =>
  Effect.gen(function*() {
    const { sessions, target } = yield* startNode()
    const wrapped = yield* startClient([target], String((url: string) => fetch(url)))
    const plain = yield* startClient([target], String(fetch))
    wrapped.watch("wrapped")
    plain.watch("plain")
    yield* untilTrue(() => sessions.length >= 5)
    assert.deepStrictEqual(new Set(sessions), new Set(["plain"]))
  }))
