/** The responses that move a client away from a node whose state is not current. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { EventLog } from "../../../src/node/EventLog.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, exchange, json, parse } from "./RawHttp.ts"

const eventLog = new EventLog(1, 0)
eventLog.suspend()

it.live.each([
  { state: "not current", ready: false, connection: "close" },
  { state: "current", ready: true, connection: "keep-alive" }
])(
  "a 503 for a watch has `Connection: $connection` if the state is $state",
  ({ connection, ready }) =>
    Effect.gen(function*() {
      const requests = [{ target: "/v1/events" }, { target: "/healthz", headers: { connection: "close" } }]
      const responses = yield* exchange(yield* HttpTestServer.port, Buffer.concat(requests.map(encode)))
      const first = parse(responses.split("HTTP/1.1 200")[0]!)
      assert.deepStrictEqual([first.status, json(first)["type"]], [503, "/problems/no-leader"])
      assert.strictEqual(first.headers["connection"], connection)
    }).pipe(Effect.provide(HttpTestServer.layer({ eventLog, ready })))
)

it.live("an EventSource that resumes at a stale node gets a cut-off, not an error, and loses its connection", () =>
  Effect.gen(function*() {
    const request = encode({ target: "/v1/events", headers: { "last-event-id": "7.1" } })
    const { body, headers, status } = parse(yield* exchange(yield* HttpTestServer.port, request))
    assert.deepStrictEqual([status, headers["connection"]], [200, "close"])
    assert.include(body, "event: cut-off")
  }).pipe(Effect.provide(HttpTestServer.layer({ eventLog }))))
