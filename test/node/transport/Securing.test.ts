/**
 * Naming a cluster key is not enough: a node that names one has to prove it, at both ends of a connection.
 */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { connect } from "node:net"
import { newKey } from "../../../src/cli/NewKey.ts"
import type { ConnectionEnded, OpenWire, Side } from "../../../src/node/transport/Medium.ts"
import { tcpMedium } from "../../../src/node/transport/TransportTcp.ts"
import { freePort, host } from "./TcpGround.ts"

const [right, wrong] = [newKey([]), newKey([])]

/** It has heard of the right key, and has only its own. */
const pretended = { ...wrong, pin: right.pin }

/** How the honest side ends. */
const meet = Effect.fnUntraced(function*(honest: Side, other: typeof right) {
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

describe.each(["dialer", "acceptor"] as const)("A %s", (side) => {
  it.live("goes on with a peer that has the key, and with no other", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* meet(side, right), "secured")
      assert.strictEqual(yield* meet(side, pretended), "unauthenticated")
    }))
})

describe("An encrypted connection", () => {
  it.live("says when a write waits for the event loop, and one turn of that sends it", () =>
    Effect.gen(function*() {
      const medium = tcpMedium({ host, port: yield* freePort })
      const ports = { host, port: yield* freePort }
      const listener = tcpMedium(ports)
      const heard: Array<number> = []
      const hear = Effect.fnUntraced(function*(opening: OpenWire) {
        const wire = yield* opening
        yield* wire.startTls!("acceptor", right, new Uint8Array(0))
        while (true) for (const bytes of yield* wire.pull) heard.push(...bytes)
      }, Effect.scoped)
      yield* listener.listen((opening) => void Effect.runFork(Effect.ignore(hear(opening))))
      const wire = yield* yield* medium.dial("n2" as never, ports)
      yield* wire.startTls!("dialer", right, new Uint8Array(0))
      wire.write(Uint8Array.of(1))
      assert.isFalse(medium.holdsBack?.())
      wire.write(Uint8Array.of(2))
      wire.write(Uint8Array.of(3))
      assert.isTrue(medium.holdsBack?.())
      yield* Effect.yieldNow
      assert.isFalse(medium.holdsBack?.())
      while (heard.length < 3) yield* Effect.sleep("1 millis")
      assert.deepStrictEqual(heard, [1, 2, 3])
    }))
})

describe("A node that is to speak TLS with a peer", () => {
  it.live("does not wait for one that has gone", () =>
    Effect.gen(function*() {
      const address = { host, port: yield* freePort }
      const outcome = yield* Deferred.make<string>()
      const answer = Effect.fnUntraced(function*(opening: OpenWire) {
        const wire = yield* opening
        yield* wire.pull
        // The connection ends while the node does something else, such as reading its key file.
        yield* Effect.sleep("100 millis")
        const { reason } = yield* Effect.flip(wire.startTls!("acceptor", right, new Uint8Array(1)))
        yield* Deferred.succeed(outcome, reason)
      }, Effect.scoped)
      yield* tcpMedium(address).listen((opening) => void Effect.runFork(Effect.ignore(answer(opening))))
      const peer = connect(address, () => peer.end("x")).on("error", () => {})
      assert.strictEqual(yield* Effect.timeout(Deferred.await(outcome), "3 seconds"), "closed")
    }))
})
