/**
 * Protocol violations and exceeded limits on the RPC port. The node closes only that connection and keeps serving other
 * clients.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { framed, preamble, streamPreamble } from "../../../src/api/rpc/Wire.ts"
import { AdminClient } from "../../../src/client/AdminClient.ts"
import { request } from "../../support/Http.ts"
import { untilTrue } from "../../support/Until.ts"
import { open, openAsClient } from "./RawRpc.ts"
import * as RpcTestServer from "./RpcTestServer.ts"

const live = { excludeTestServices: true }

const client = Effect.gen(function*() {
  const port = yield* RpcTestServer.port
  return Context.get(yield* Layer.build(AdminClient.layer([{ host: "127.0.0.1", port }])), AdminClient)
})

const assertServed = Effect.gen(function*() {
  const { leaderId } = yield* (yield* client).members
  assert.strictEqual(leaderId, "node2")
})

/** A frame that announces a length far above the limit. */
const endless = Uint8Array.of(0xff, 0xff, 0xff, 0x7f, 1, 2, 3)

const violations: ReadonlyArray<readonly [what: string, bytes: Uint8Array]> = [
  ["the peer protocol", Buffer.from("HOLDFAST")],
  ["another protocol version", Uint8Array.of(...preamble.subarray(0, 7), 99)],
  ["a malformed frame", Uint8Array.of(...preamble, ...Buffer.from("\x04nope"))],
  ["an oversized frame", Uint8Array.of(...preamble, ...endless)],
  ["a malformed batch", Uint8Array.of(...streamPreamble(2), ...framed(Buffer.from("nope")))],
  ["an oversized batch", Uint8Array.of(...streamPreamble(2), 0xff, 0xff, 0xff, 0x7f)],
  ["random bytes", Uint8Array.from({ length: 4096 }, (_, i) => (i * 7919) % 251)]
]

layer(RpcTestServer.layer(), live)("The RPC port", (it) => {
  it.effect.each(violations)(
    "the RPC port closes only the connection that sends %s",
    ([, bytes]) =>
      Effect.gen(function*() {
        const before = yield* client
        const invalid = yield* open(yield* RpcTestServer.port)
        invalid.socket.write(bytes)
        yield* untilTrue(invalid.isEnded)
        // The node sends its preamble, and on a stream also the leader. An invalid client gets nothing else.
        const received = new Uint8Array(invalid.received())
        assert.deepEqual(received.subarray(0, preamble.length), preamble)
        if (!Buffer.from(bytes).includes("hold-cv")) assert.lengthOf(received, preamble.length)
        assert.strictEqual((yield* before.members).leaderId, "node2")
        yield* assertServed
      })
  )

  it.effect.each(["GET", "POST"])(
    "the RPC port responds to an HTTP %s with a hint",
    (method) =>
      Effect.gen(function*() {
        const url = `http://127.0.0.1:${yield* RpcTestServer.port}/v1/sessions`
        const { body, status } = yield* request(method, url, method === "POST" ? { ttlMs: 15_000 } : undefined)
        assert.strictEqual(status, 505)
        assert.match(String(body["text"]), /^This is the RPC port .* 8081 by default/)
        yield* assertServed
      })
  )

  it.effect("the RPC port responds to an unknown request with an error, and serves the next request", () =>
    Effect.gen(function*() {
      const raw = yield* openAsClient(yield* RpcTestServer.port)
      raw.ask("inventedLater", "members")
      yield* untilTrue(() => raw.received().includes("node2"))
      assert.isTrue(raw.received().includes("Unknown request tag: inventedLater"))
      assert.isFalse(raw.isEnded())
    }))

  it.effect("the RPC port serves a client that sends byte by byte", () =>
    Effect.gen(function*() {
      const raw = yield* open(yield* RpcTestServer.port)
      const { write } = raw.socket
      const sent: Array<Uint8Array> = []
      raw.socket.write = (bytes: Uint8Array) => sent.push(bytes) > 0
      raw.socket.write(preamble)
      raw.ask("members")
      for (const byte of Buffer.concat(sent)) {
        write.call(raw.socket, Uint8Array.of(byte))
        yield* Effect.sleep("1 millis")
      }
      yield* untilTrue(() => raw.received().includes("node2"))
      assert.isFalse(raw.isEnded())
    }))
})

describe("The RPC port with low limits", () => {
  const limited = (options: RpcTestServer.Options) => Effect.provide(RpcTestServer.layer(options))

  it.effect("the RPC port closes a silent connection exactly at the handshake timeout", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const clients = [yield* open(port), yield* openAsClient(port)]
      // The node accepts connections in order, and sends nothing to a silent client.
      yield* TestClock.withLive(untilTrue(() => clients[1]!.received().length > 0))
      yield* TestClock.adjust("99 millis")
      yield* assertServed
      assert.isFalse(clients.some(({ isEnded }) => isEnded()))
      yield* TestClock.adjust("1 millis")
      yield* TestClock.withLive(untilTrue(() => clients.every(({ isEnded }) => isEnded())))
      yield* assertServed
    }).pipe(Effect.scoped, limited({ handshakeMillisMax: 100 })))

  it.effect("the RPC port closes a connection only after a whole idle interval without a message", () =>
    Effect.gen(function*() {
      const raw = yield* openAsClient(yield* RpcTestServer.port)
      raw.ask("members")
      yield* TestClock.withLive(untilTrue(() => raw.received().includes("node2")))
      yield* TestClock.adjust("1999 millis")
      yield* assertServed
      assert.isFalse(raw.isEnded())
      yield* TestClock.adjust("1 millis")
      yield* TestClock.withLive(untilTrue(raw.isEnded))
    }).pipe(Effect.scoped, limited({ handshakeMillisMax: 500, idleMillisMax: 1500 })))

  it.live("the RPC port closes connections beyond the limit", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const first = yield* openAsClient(port)
      first.ask("members")
      yield* untilTrue(() => first.received().includes("node2"))
      const second = yield* openAsClient(port)
      yield* untilTrue(second.isEnded)
      first.socket.destroy()
      yield* Effect.retry(assertServed, { times: 100 })
    }).pipe(Effect.scoped, limited({ connectionsMax: 1 })))

  it.live("the RPC port closes a connection with too many requests in flight", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const greedy = yield* openAsClient(port)
      greedy.ask("takeSnapshot", "takeSnapshot", "takeSnapshot")
      yield* Effect.sleep("100 millis")
      assert.isFalse(greedy.isEnded())
      // The fourth request in flight exceeds the limit.
      greedy.ask("members")
      yield* untilTrue(greedy.isEnded)
      yield* assertServed
    }).pipe(Effect.scoped, limited({ requestsMax: 3, admin: { takeSnapshot: Effect.never } })))

  it.live("completed requests do not count toward the limit of requests in flight", () =>
    Effect.gen(function*() {
      const modest = yield* openAsClient(yield* RpcTestServer.port)
      for (let sent = 1; sent <= 10; sent++) {
        modest.ask("members")
        yield* untilTrue(() => modest.received().toString("latin1").split("node2").length > sent)
      }
      assert.isFalse(modest.isEnded())
    }).pipe(Effect.scoped, limited({ requestsMax: 1 })))

  it.live("the RPC port closes a connection that does not read its responses", () =>
    Effect.gen(function*() {
      const stalled = yield* openAsClient(yield* RpcTestServer.port)
      stalled.socket.pause()
      const flood = Effect.sync(() => stalled.ask(...Array.from({ length: 500 }, () => "members")))
      yield* Effect.repeat(Effect.andThen(flood, Effect.sleep("5 millis")), { until: () => stalled.socket.destroyed })
      assert.isTrue(stalled.socket.destroyed)
      yield* assertServed
    }).pipe(Effect.scoped, limited({ unreadBytesMax: 100_000 })))

  it.live("the RPC port interrupts the requests of a client that disconnects", () => {
    let interrupted = 0
    const takeSnapshot = Effect.onInterrupt(Effect.never, () => Effect.sync(() => void interrupted++))
    return Effect.gen(function*() {
      const raw = yield* openAsClient(yield* RpcTestServer.port)
      raw.ask("takeSnapshot", "members")
      yield* untilTrue(() => raw.received().includes("node2"))
      assert.strictEqual(interrupted, 0)
      raw.socket.destroy()
      yield* untilTrue(() => interrupted === 1)
      assert.strictEqual(interrupted, 1)
    }).pipe(Effect.scoped, limited({ admin: { takeSnapshot } }))
  })

  it.live("a defect in one RPC request does not fail other requests on the connection", () => {
    const slow = Effect.delay(Effect.succeed({ leaderId: "node1", term: 9 }), "100 millis")
    const broken = { takeSnapshot: Effect.die(new Error("the fake is broken")), transferLeadership: () => slow }
    return Effect.gen(function*() {
      const admin = yield* client
      const concurrent = yield* Effect.forkChild(admin.transferLeadership(null), { startImmediately: true })
      assert.isTrue(Exit.hasDies(yield* Effect.exit(admin.takeSnapshot)))
      assert.deepStrictEqual(yield* Fiber.join(concurrent), { leaderId: "node1", term: 9 })
    }).pipe(Effect.scoped, limited({ admin: broken }))
  })
})
