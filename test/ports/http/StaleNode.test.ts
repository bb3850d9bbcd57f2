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
