/**
 * A node dials the source address of a peer's connection if the peer's host name is unreachable.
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
