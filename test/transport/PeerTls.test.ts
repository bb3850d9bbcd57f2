/**
 * Mutual TLS between peers. Offering the pin of a cluster key is not enough: both ends must prove that they hold the
 * key.
 */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { connect } from "node:net"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import type { ConnectionEnded, OpenWire, Side } from "../../src/transport/ByteTransport.ts"
import { tcpMedium } from "../../src/transport/TransportTcp.ts"
import { untilTrue } from "../support/Until.ts"
import { freePort, host } from "./TcpHarness.ts"

const [right, wrong] = [newKey([]), newKey([])]

/** An impostor that knows the right pin but holds another key. */
const impostor = { ...wrong, pin: right.pin }

/** Runs a TLS handshake, and returns the result on the honest side. */
const handshake = Effect.fnUntraced(function*(honest: Side, other: typeof right) {
  const address = { host, port: yield* freePort }
  const medium = tcpMedium(address)
  const outcome = yield* Deferred.make<string>()
  const secure = (side: Side, opening: OpenWire) =>
    Effect.gen(function*() {
      const wire = yield* opening
      const isHonest = side === honest
      const end = yield* wire.startTls!(side, isHonest ? right : other, new Uint8Array(0)).pipe(
        Effect.match({ onSuccess: () => "secured", onFailure: ({ reason }: ConnectionEnded) => reason })
      )
      if (isHonest) yield* Deferred.succeed(outcome, end)
      yield* Effect.sleep("100 millis")
    }).pipe(Effect.scoped, Effect.ignore)
  yield* medium.listen((opening) => void Effect.runFork(secure("acceptor", opening)))
  yield* Effect.forkScoped(secure("dialer", Effect.flatten(medium.dial("n2" as never, address))))
  return yield* Effect.timeout(Deferred.await(outcome), "10 seconds")
})

describe.each(["dialer", "acceptor"] as const)("Peer TLS as the %s", (side) => {
  it.live("a node accepts a peer that holds the cluster key, and rejects one that knows only the key's pin", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* handshake(side, right), "secured")
      assert.strictEqual(yield* handshake(side, impostor), "unauthenticated")
    }))
})

describe("an encrypted connection", () => {
  it.live("a TLS connection reports buffered writes, and flushes them within one event-loop iteration", () =>
    Effect.gen(function*() {
      const medium = tcpMedium({ host, port: yield* freePort })
      const ports = { host, port: yield* freePort }
      const listener = tcpMedium(ports)
      const received: Array<number> = []
      const receive = Effect.fnUntraced(function*(opening: OpenWire) {
        const wire = yield* opening
        yield* wire.startTls!("acceptor", right, new Uint8Array(0))
        while (true) for (const bytes of yield* wire.pull) received.push(...bytes)
      }, Effect.scoped)
      yield* listener.listen((opening) => void Effect.runFork(Effect.ignore(receive(opening))))
      const wire = yield* yield* medium.dial("n2" as never, ports)
      yield* wire.startTls!("dialer", right, new Uint8Array(0))
      wire.write(Uint8Array.of(1))
      assert.isFalse(medium.hasUnflushedWrites?.())
      wire.write(Uint8Array.of(2))
      wire.write(Uint8Array.of(3))
      assert.isTrue(medium.hasUnflushedWrites?.())
      yield* Effect.yieldNow
      assert.isFalse(medium.hasUnflushedWrites?.())
      yield* untilTrue(() => received.length >= 3)
      assert.deepStrictEqual(received, [1, 2, 3])
    }))
})

describe("startTls", () => {
  it.live("startTls fails instead of hanging if the peer has already disconnected", () =>
    Effect.gen(function*() {
      const address = { host, port: yield* freePort }
      const outcome = yield* Deferred.make<string>()
      const accept = Effect.fnUntraced(function*(opening: OpenWire) {
        const wire = yield* opening
        yield* wire.pull
        // The connection ends while the node is busy, for example reading its key file.
        yield* Effect.sleep("100 millis")
        const { reason } = yield* Effect.flip(wire.startTls!("acceptor", right, new Uint8Array(1)))
        yield* Deferred.succeed(outcome, reason)
      }, Effect.scoped)
      yield* tcpMedium(address).listen((opening) => void Effect.runFork(Effect.ignore(accept(opening))))
      const peer = connect(address, () => peer.end("x")).on("error", () => {})
      assert.strictEqual(yield* Effect.timeout(Deferred.await(outcome), "1 minute"), "closed")
    }))
})
