/** The check for connections that their clients closed before the node accepted them, on real sockets. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { makeIsAbandoned, uncheckedPerSecond } from "../../src/net/AbandonedConnections.ts"

/** Returns the server's side of a connection, once the kernel has the client's request and perhaps its end. */
const accept = Effect.fnUntraced(function*(isClosed: boolean) {
  const server = createServer({ pauseOnConnect: true })
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1")
  const sent = new Promise<void>((resolve) =>
    isClosed ? client.end("request", resolve) : client.write("request", () => resolve())
  )
  const [[net]] = yield* Effect.promise(() => Promise.all([once(server, "connection") as Promise<[Socket]>, sent]))
  server.close()
  yield* Effect.addFinalizer(() => Effect.sync(() => [net, client].forEach((socket) => socket.destroy())))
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
