/**
 * If a peer's host name is unreachable, a node dials the source address of its connection, and shared addresses.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch, Logger, Queue } from "effect"
import { CurrentHostNames, HostNames, type Resolve } from "../../src/net/HostNames.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as TransportTcp from "../../src/transport/TransportTcp.ts"
import { openNode } from "./Node.ts"
import { host, onFreePort } from "./TcpHarness.ts"

/** The nodes listen only on 127.0.0.1. */
const oldAddress: Resolve = (_, done) => done(null, ["::1"])
const notFound: Resolve = (_, done) => done(Object.assign(new Error("no such host"), { code: "ENOTFOUND" }), [])

const open = (id: string, resolve: Resolve, announcedPort?: number) =>
  onFreePort((port) =>
    openNode(NodeId.make(id), new Map(), id, { host: `${id}.test`, port: announcedPort ?? port }).pipe(
      Effect.provide([TransportTcp.layer({ listen: { host, port } }), Logger.layer([])]),
      Effect.provideService(CurrentHostNames, new HostNames(resolve))
    )
  )

describe("A peer with a stale DNS record", () => {
  for (const [record, resolve] of [["has its old address", oldAddress], ["is missing", notFound]] as const) {
    it.live(`is linked under its announced name while the record ${record}`, () =>
      Effect.gen(function*() {
        const [[node, port], [moved, movedPort]] = [yield* open("n1", resolve), yield* open("n2", resolve)]
        yield* moved.setPeers(new Map([[node.id, { host, port }]]))
        assert.include(yield* Queue.take(node.events), { _tag: "Connected", address: `n2.test:${movedPort}` })
      }))
  }

  it.live("is not reported as rejecting the node if an unrelated node listens at its source address", () =>
    Effect.gen(function*() {
      const [unrelated, unrelatedPort] = yield* open("n3", notFound)
      const [[node, port], [moved]] = [yield* open("n1", notFound), yield* open("n2", notFound, unrelatedPort)]
      const hasRetried = yield* Latch.make()
      let dials = 0
      unrelated.admit = () => {
        if (++dials === 2) hasRetried.openUnsafe()
        return { reason: "wrong-cluster", message: "another cluster" }
      }
      yield* moved.setPeers(new Map([[node.id, { host, port }]]))
      yield* hasRetried.await
      assert.strictEqual(yield* Queue.size(node.events), 0)
    }))
})

describe("A shared address", () => {
  /** Two nodes that cannot resolve each other's names. `share` supplies the address, as if a third node had. */
  const setUp = Effect.gen(function*() {
    const [[node], [other, port], third] = [yield* open("n1", notFound), yield* open("n2", notFound), NodeId.make("n3")]
    yield* node.setPeers(new Map([other.id, third].map((id) => [id, { host: `${id}.test`, port }])))
    yield* other.setPeers(new Map([[node.id, { host: "n1.test", port }]]))
    const reached = [{ peer: other.id, address: `${host}:${port}` }]
    return { node, other, port, reached, share: () => node.setSharedAddresses(third, reached) }
  })

  it.live("links two nodes under their announced names, and is shared in turn", () =>
    Effect.gen(function*() {
      const { node, port, reached, share } = yield* setUp
      share()
      assert.include(yield* Queue.take(node.events), { _tag: "Connected", address: `n2.test:${port}` })
      assert.deepStrictEqual(node.reachedAddresses(), reached)
    }))

  it.live.each(["dialer", "acceptor"])(
    "reports no rejection to either node if the %s rejects the handshake",
    (side) =>
      Effect.gen(function*() {
        const { node, other, share } = yield* setUp
        const [rejecting, hasRetried] = [side === "dialer" ? node : other, yield* Latch.make()]
        let dials = 0
        rejecting.admit = () => {
          if (++dials === 3) hasRetried.openUnsafe()
          return { reason: "disk-replaced", message: "another disk" }
        }
        share()
        yield* hasRetried.await
        assert.deepStrictEqual([yield* Queue.size(node.events), yield* Queue.size(other.events)], [0, 0])
      })
  )
})
