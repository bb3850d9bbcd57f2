/** The check for connections that their clients closed before the node accepted them, on real sockets. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { once } from "node:events"
import { connect, type Socket } from "node:net"
import * as StreamProtocolClient from "../../src/client/transport/StreamProtocolClient.ts"
import { makeIsAbandoned, uncheckedPerSecond } from "../../src/net/AbandonedConnections.ts"
import * as HttpTestServer from "../ports/http/HttpTestServer.ts"
import { post, send } from "../ports/http/RawHttp.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { listenPaused } from "../support/Listener.ts"

/** Returns the server's side of a connection, once the kernel has the client's request and perhaps its end. */
const accept = Effect.fnUntraced(function*(isClosed: boolean) {
  const { port, server } = yield* listenPaused()
  const client = connect(port, "127.0.0.1")
  const sent = new Promise<void>((resolve) =>
    isClosed ? client.end("request", resolve) : client.write("request", () => resolve())
  )
  const [[net]] = yield* Effect.promise(() => Promise.all([once(server, "connection") as Promise<[Socket]>, sent]))
  yield* Effect.addFinalizer(() => Effect.sync(() => client.destroy()))
  return net
})

const afterBurst = Effect.gen(function*() {
  const isAbandoned = makeIsAbandoned()
  const closed = yield* accept(true)
  for (let count = 0; count < uncheckedPerSecond; count++) assert.isFalse(yield* isAbandoned(closed))
  return (net: Socket) => Effect.suspend(() => isAbandoned(net.resume()))
})

it.effect("in a burst, a connection that its client has closed is abandoned", () =>
  Effect.gen(function*() {
    assert.isTrue(yield* (yield* afterBurst)(yield* accept(true)))
  }))

it.effect("in a burst, an open connection keeps its data", () =>
  Effect.gen(function*() {
    const net = yield* accept(false)
    assert.isFalse(yield* (yield* afterBurst)(net))
    assert.strictEqual(String(net.read()), "request")
  }))

it.effect("a second after a burst, connections are not checked", () =>
  Effect.gen(function*() {
    const isAbandoned = yield* afterBurst
    yield* TestClock.adjust("1 second")
    assert.isFalse(yield* isAbandoned(yield* accept(true)))
  }))

// The test clock stands still, so all of these connections belong to one burst.
const burst = <A, E, R>(connection: Effect.Effect<A, E, R>) =>
  Effect.replicateEffect(connection, uncheckedPerSecond + 5)

it.effect("the HTTP port serves the open connections of a burst", () =>
  Effect.gen(function*() {
    const responses = yield* burst(send(yield* HttpTestServer.port, post("/v1/sessions", { ttlMs: 5_000 })))
    assert.deepStrictEqual(new Set(responses.map(({ status }) => status)), new Set([201]))
  }).pipe(Effect.provide(HttpTestServer.layer({ drainMillisMax: 0 }))))

it.effect("the RPC port serves the open connections of a burst", () =>
  Effect.gen(function*() {
    const node = { host: "127.0.0.1", port: yield* RpcTestServer.port }
    const greeted: Array<string> = []
    const open = StreamProtocolClient.open(node, ([first]) => void greeted.push(first!._tag))
    yield* burst(Effect.scoped(Effect.flatMap(open, ({ ready }) => ready)))
    assert.lengthOf(greeted, uncheckedPerSecond + 5)
  }).pipe(Effect.provide(RpcTestServer.layer({ drainMillisMax: 0 }))))
