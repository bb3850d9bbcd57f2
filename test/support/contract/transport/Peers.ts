/**
 * Changes to the peer list at run time: new peers are dialed, and removed peers are disconnected.
 */
import { assert, type Vitest } from "@effect/vitest"
import { Effect, Exit, Latch, Scope } from "effect"
import { formatAddress } from "../../../../src/config/PeerList.ts"
import type { NodeId } from "../../../../src/raft/Membership.ts"
import { numbered, type TestNode } from "../../../transport/Node.ts"
import {
  collect,
  expectNext,
  expectSilence,
  type Harness,
  linked,
  n1,
  n2,
  n3,
  next,
  numbersIn,
  type On,
  unknownNode
} from "./Harness.ts"

/** Sets a node's peers, at their usual addresses. */
export const listPeers = (harness: Harness, node: TestNode, ...peers: ReadonlyArray<NodeId>) =>
  node.setPeers(new Map(peers.map((peer) => [peer, harness.address(node.id, peer)])))

export const expectLink = Effect.fnUntraced(function*(harness: Harness, a: TestNode, b: TestNode) {
  assert.strictEqual((yield* expectNext(harness, a, "Connected")).peer, b.id)
  assert.strictEqual((yield* expectNext(harness, b, "Connected")).peer, a.id)
  yield* a.offer(b.id, [numbered(1)])
  yield* b.offer(a.id, [numbered(2)])
  assert.deepStrictEqual(yield* collect(harness, b, 1), [1])
  assert.deepStrictEqual(yield* collect(harness, a, 1), [2])
})

export const peers = (test: Vitest.Tester<Scope.Scope>, on: On): void => {
  test(
    "a peer is dialed once it is in the peer list, and not before",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1, [])
      const b = yield* harness.open(n2, [])
      yield* expectSilence(harness, a, "300 millis")
      yield* listPeers(harness, a, n2)
      yield* listPeers(harness, b, n1)
      yield* expectLink(harness, a, b)
    }))
  )

  test(
    "a removed peer is disconnected and rejected, and reconnects when it is added again",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      const c = yield* harness.open(n3)
      for (const node of [a, b, c, c]) yield* expectNext(harness, node, "Connected")
      a.admit = ({ nodeId }) => nodeId === n2 ? unknownNode : null
      yield* listPeers(harness, a, n3)
      assert.strictEqual((yield* expectNext(harness, a, "Disconnected")).peer, n2)
      assert.strictEqual((yield* expectNext(harness, b, "Disconnected")).peer, n1)
      const rejected = yield* expectNext(harness, b, "Refused")
      assert.deepStrictEqual([rejected.peer, rejected.refusal], [n1, unknownNode])
      yield* a.offer(n2, [numbered(7)])
      yield* a.offer(n3, [numbered(8)])
      assert.deepStrictEqual(yield* collect(harness, c, 1), [8])
      yield* expectSilence(harness, a, "300 millis")
      a.admit = () => null
      yield* listPeers(harness, a, n2, n3)
      while ((yield* next(harness, b))._tag === "Refused") continue
      assert.strictEqual((yield* expectNext(harness, a, "Connected")).peer, n2)
      yield* b.offer(n1, [numbered(9)])
      assert.deepStrictEqual(yield* collect(harness, a, 1), [9])
    }))
  )

  test(
    "a peer keeps its connection when only its address changes",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      yield* a.setPeers(new Map([[n2, harness.nowhere]]))
      yield* expectSilence(harness, a, "300 millis")
      yield* expectSilence(harness, b, 0)
    }))
  )

  test(
    "a peer is dialed at its announced address if the configured address is unreachable",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1, [])
      yield* a.setPeers(new Map([[n2, harness.nowhere]]))
      yield* harness.pass("1 second")
      for (let times = 0; times < 2; times++) {
        const scope = yield* Scope.make()
        yield* expectLink(harness, a, yield* Scope.provide(harness.open(n2, [n1], "itself"), scope))
        yield* Scope.close(scope, Exit.void)
        yield* expectNext(harness, a, "Disconnected")
      }
    }))
  )

  test(
    "a peer is dialed at its configured address if the announced address is unreachable",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1)
      for (let times = 0; times < 2; times++) {
        const scope = yield* Scope.make()
        const b = yield* Scope.provide(harness.open(n2, [n1], "nowhere"), scope)
        const { address } = yield* expectNext(harness, a, "Connected")
        assert.strictEqual(address, formatAddress(harness.address(n1, n2)))
        yield* expectNext(harness, b, "Connected")
        yield* expectSilence(harness, a, "1 second")
        yield* Scope.close(scope, Exit.void)
        yield* expectNext(harness, a, "Disconnected")
      }
    }))
  )

  test(
    "an address that a rejected node announced is never dialed",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1, [])
      a.admit = () => unknownNode
      yield* a.setPeers(new Map([[n2, harness.nowhere]]))
      const scope = yield* Scope.make()
      const b = yield* Scope.provide(harness.open(n2, [n1], "itself"), scope)
      yield* expectNext(harness, b, "Refused")
      yield* Scope.close(scope, Exit.void)
      a.admit = () => null
      const c = yield* harness.open(n2, [])
      yield* expectSilence(harness, a, "1500 millis")
      yield* expectSilence(harness, c, 0)
    }))
  )

  test(
    "a peer that is removed and immediately added again causes Disconnected and then Connected",
    on(Effect.fnUntraced(function*(harness) {
      const [a, b] = yield* linked(harness)
      const gate = yield* Latch.make()
      a.gate = gate.await
      for (let times = 0; times < 5; times++) {
        yield* listPeers(harness, a)
        yield* listPeers(harness, a, n2)
      }
      yield* harness.pass("1 second")
      yield* gate.open
      yield* expectNext(harness, a, "Disconnected")
      yield* expectNext(harness, a, "Connected")
      yield* a.offer(n2, [numbered(1)])
      // The other node may report its link events later than this one.
      let event = yield* next(harness, b)
      while (event._tag !== "Received") event = yield* next(harness, b)
      assert.deepStrictEqual(numbersIn([event]), [1])
      yield* expectSilence(harness, a, "300 millis")
    }))
  )
}
