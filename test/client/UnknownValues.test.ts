/**
 * Nodes of a later release send values that this release does not know: events, reasons, states and errors. The client
 * passes them through, and a watch neither stops nor hangs.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema, Stream } from "effect"
import { SchemaBinary } from "effect/encoding"
import { FetchHttpClient } from "effect/http"
import { Rpc, RpcGroup, RpcServer } from "effect/rpc"
import { Status } from "../../src/api/ClusterEndpoints.ts"
import { WatchEvent } from "../../src/api/Events.ts"
import { layerSerialization } from "../../src/api/rpc/Wire.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import * as HttpTransport from "../../src/client/transport/HttpTransport.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"
import { ClientStreams } from "../../src/ports/rpc/ClientStreams.ts"
import * as RpcListener from "../../src/ports/rpc/RpcListener.ts"
import * as FakeGuard from "../server/access/FakeGuard.ts"
import { serverDefaults } from "../support/ServerDefaults.ts"
import { statusOfNobody } from "./HttpCluster.ts"

const about = { name: "a", mode: "exclusive", label: "", owner: "", queueLength: 0 }
const later = [
  { id: "1.0", event: "taken-back", data: { name: "a", by: "ann" } },
  { id: "2.0", event: "expired", data: { ...about, token: 7, heldMs: 9, reason: "freed" } }
] as unknown as ReadonlyArray<WatchEvent>

const watched = Effect.flatMap(ClientTransport, ({ watch }) => Stream.runCollect(Stream.take(watch(""), later.length)))

/** A node that reports an unknown state and gives this response to a watch. */
const overHttp = (respond: () => Response) => {
  const status = JSON.stringify({ ...statusOfNobody, state: "WITNESS" })
  const fetch = (url: unknown) =>
    Promise.resolve(
      String(url).includes("events")
        ? respond()
        : new Response(status, { headers: { "content-type": "application/json" } })
    )
  return Effect.provide(watched, HttpTransport.layer([{ url: "http://node", headers: Effect.succeed({}) }])).pipe(
    Effect.provideService(FetchHttpClient.Fetch, fetch as typeof globalThis.fetch)
  )
}

/** A node with an event type that this release cannot decode. */
class LaterRpcs extends RpcGroup.make(
  Rpc.make("status", { success: Status }),
  Rpc.make("watch", {
    payload: { prefix: Schema.String, after: Schema.optionalKey(Schema.String) },
    success: Schema.Union([
      Schema.Struct({ id: Schema.String, event: Schema.Literal("at"), data: Schema.Struct({}) }),
      Schema.Struct({ id: Schema.String, event: Schema.Literal("taken-back"), by: Schema.String })
    ]),
    stream: true
  })
) {}

const laterNode = RpcServer.layer(LaterRpcs).pipe(
  Layer.provide(LaterRpcs.toLayer({
    status: () => Effect.succeed({ ...statusOfNobody, state: "WITNESS" } as never),
    watch: () =>
      Stream.concat(
        Stream.make({ id: "1.0", event: "at" as const, data: {} }),
        Stream.fromEffect(Effect.delay(Effect.succeed({ id: "2.0", event: "taken-back" as const, by: "ann" }), 20))
      )
  })),
  Layer.provideMerge(RpcListener.layer({ host: "127.0.0.1", port: 0 })),
  Layer.provide([
    Layer.succeed(ClientStreams, {} as never),
    FakeGuard.layer(),
    serverDefaults,
    layerSerialization(1024 * 1024)
  ])
)

describe("A watch on a node of a later release", () => {
  it.live("an HTTP watch passes unknown event types and reasons through", () =>
    Effect.gen(function*() {
      const text = later.map(({ data, event, id }) => `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`)
      const stream = () => new Response(text.join(""), { headers: { "content-type": "text/event-stream" } })
      assert.deepStrictEqual(yield* overHttp(stream), later)
    }))

  it.live("an HTTP watch fails if the node rejects it with an unknown problem type", () =>
    Effect.gen(function*() {
      const rejection = () => new Response("{\"type\":\"/problems/no-key\"}", { status: 401 })
      const error = yield* Effect.flip(overHttp(rejection))
      assert.match(error.message, /^no node is reachable at http:\/\/node \(returned 401/)
    }))

  it.live("an RPC watch reports a gap and continues if an event cannot be decoded", () =>
    Effect.gen(function*() {
      const { port } = yield* RpcListener.RpcPort
      const transport = RpcTransport.layer([{ host: "127.0.0.1", port }])
      const events = yield* Effect.provide(watched, transport)
      assert.deepStrictEqual(events.map(({ event, id }) => [event, id]), [["at", "1.0"], ["gap", "1.0"]])
    }).pipe(Effect.provide(laterNode)))

  it("events with unknown types and reasons survive a round trip through the RPC codec", () => {
    const codec = SchemaBinary.toCodec(Schema.Array(WatchEvent))
    assert.deepStrictEqual(Schema.decodeSync(codec)(Schema.encodeSync(codec)(later)), later)
  })
})
