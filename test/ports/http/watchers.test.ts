/** The cost of many HTTP watchers of the same events, and the exact bytes of each event type since release 0.1. */
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { ServerResponse } from "node:http"
import { FencingToken, LockName } from "../../../src/lock/Identifiers.ts"
import type { LockEvent } from "../../../src/lock/LockEvent.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import { untilTrue } from "../../support/Until.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, open } from "./RawHttp.ts"

const queued: LockEvent = {
  kind: "queued",
  lock: LockName.make("jobs/a"),
  label: "ann",
  owner: "o",
  mode: "exclusive",
  token: null,
  reason: null,
  millis: 0,
  queueLength: 1,
  wallMillis: Date.UTC(2026, 0, 31, 14, 3, 20)
}

/** What a watcher has received so far, without the chunk framing. */
const watch = Effect.fnUntraced(function*(target: string) {
  const socket = yield* open(yield* HttpTestServer.port)
  let text = ""
  socket.setEncoding("utf8").on("data", (chunk: string) => {
    text += chunk
  })
  socket.write(encode({ target }))
  yield* untilTrue(() => text.includes("event: at"))
  return () => text.replaceAll(/\r\n[0-9a-f]+\r\n|\r\n$/g, "")
})

const served = () => {
  const eventLog = new EventLog(1000, 9)
  return { eventLog, layer: HttpTestServer.layer({ eventLog }) }
}

describe("100 watchers of the same events", () => {
  it.live("100 watchers share one encoding of each event, and receive events in batches", () => {
    const { eventLog, layer } = served()
    return Effect.gen(function*() {
      const texts = yield* Effect.forEach(Array.from({ length: 100 }, () => "/v1/events"), watch)
      const writes = vi.spyOn(ServerResponse.prototype, "write")
      yield* Effect.addFinalizer(() => Effect.sync(() => writes.mockRestore()))
      let made = 0
      const event = {
        ...queued,
        get label() {
          made += 1
          return "ann"
        }
      }
      for (let index = 10; index < 40; index++) {
        eventLog.add(index, [event])
        eventLog.wake()
        assert.strictEqual(made, 0, "an event was encoded while its entry was applied")
      }
      yield* untilTrue(() => texts.every((text) => text().includes("id: 39.1\n")))
      assert.strictEqual(made, 30)
      assert.strictEqual(writes.mock.calls.length, 100)
    }).pipe(Effect.scoped, Effect.provide(layer))
  })
})

const token = FencingToken.make(7)

const every: ReadonlyArray<LockEvent> = [
  queued,
  { ...queued, kind: "granted", token, millis: 12, queueLength: 0, account: "worker" },
  { ...queued, kind: "released", token, reason: "released", millis: 5 },
  { ...queued, kind: "notice", token, millis: 900, notice: { by: "bob", reason: "a \"quoted\"\nreason" } },
  { ...queued, kind: "notice", token, millis: 900, notice: { by: "" } },
  { ...queued, kind: "expired", token, reason: "freed", millis: 5, account: "worker" },
  { ...queued, kind: "expired", token, reason: "session-expired", millis: 5, wallMillis: 0 },
  { ...queued, kind: "left", reason: "timeout", millis: 3, label: "é\u2028" }
]

const about = (label = "ann") =>
  `"name":"jobs/a","mode":"exclusive","label":"${label}","owner":"o","at":"2026-01-31T14:03:20.000Z"`

const withoutTime = `"name":"jobs/a","mode":"exclusive","label":"ann","owner":"o"`

const textOf = (events: ReadonlyArray<readonly [n: number, event: string, data: string]>) =>
  events.map(([n, event, data]) => `id: 10.${n}\nevent: ${event}\ndata: {${data}}\n\n`).join("")

describe("The bytes of an event", () => {
  const expected = [
    [1, "queued", `${about()},"queueLength":1`],
    [2, "granted", `${about()},"account":"worker","token":7,"waitedMs":12,"queueLength":0`],
    [3, "released", `${about()},"token":7,"heldMs":5,"reason":"released","queueLength":1`],
    [4, "notice", `${about()},"token":7,"endsInMs":900,"by":"bob","reason":"a \\"quoted\\"\\nreason","queueLength":1`],
    [5, "notice", `${about()},"token":7,"endsInMs":900,"by":"","queueLength":1`],
    [6, "expired", `${about()},"account":"worker","token":7,"heldMs":5,"reason":"freed","queueLength":1`],
    [7, "expired", `${withoutTime},"token":7,"heldMs":5,"reason":"session-expired","queueLength":1`],
    [8, "left", `${about("é\u2028")},"waitedMs":3,"reason":"timeout","queueLength":1`]
  ] as const

  it.live.each(["/v1/events", "/v1/events?words=2"])(
    "%s sends every event, and a force-release as `freed`",
    (target) => {
      const { eventLog, layer } = served()
      return Effect.gen(function*() {
        const text = yield* watch(target)
        eventLog.add(10, every)
        eventLog.wake()
        yield* untilTrue(() => text().includes("id: 10.8\n") && text().endsWith("\n\n"))
        assert.strictEqual(text().slice(text().indexOf("id: 10.1")), textOf(expected))
      }).pipe(Effect.scoped, Effect.provide(layer))
    }
  )
})
