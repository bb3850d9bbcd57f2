/**
 * A fixture for transport tests. n1 and n3 are real transports with an in-memory link. n2 is a fake peer that listens,
 * but responds only when the test makes it.
 */
import { assert } from "@effect/vitest"
import { Effect, Queue, type Scope } from "effect"
import { NodeId } from "../../src/raft/Membership.ts"
import type { ConnectionEnded, Medium, Wire } from "../../src/transport/ByteTransport.ts"
import type { Connection } from "../../src/transport/Connection.ts"
import { bodyBytesMax } from "../../src/transport/Frame.ts"
import type { Versions } from "../../src/transport/Preamble.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"
import type { TransportEvent } from "../../src/transport/Transport.ts"
import { acceptAsPeer, connectTo, listenFor } from "./FakePeer.ts"
import { type Logs, makeLogs } from "./Logs.ts"
import { type MemoryHarness, memoryHarnessOf, pass, until } from "./MemoryHarness.ts"
import { numbered, type TestNode } from "./Node.ts"

export const [n1, n2, n3] = [NodeId.make("n1"), NodeId.make("n2"), NodeId.make("n3")]

export interface Fixture {
  readonly logs: Logs
  readonly harness: MemoryHarness
  readonly node: TestNode
  readonly bystander: TestNode
  readonly medium: Medium
  /** The latest connection from the node to the fake peer. */
  readonly dialed: Effect.Effect<Connection, ConnectionEnded, Scope.Scope>
}

/** n1 and n3 are linked. The fake peer n2 has not responded yet. */
const makeFixtureWith = Effect.fnUntraced(function*(
  versions: Versions
): Effect.fn.Return<Fixture, never, Scope.Scope> {
  const logs = makeLogs()
  const harness = yield* logs.keep(memoryHarnessOf(() => versions))
  const medium = harness.network.medium(n2)
  const dialed = yield* listenFor(medium, n1)
  const node = yield* logs.keep(Effect.orDie(harness.open(n1)))
  const bystander = yield* Effect.orDie(harness.open(n3))
  yield* pass("100 millis")
  assert.deepStrictEqual(yield* tags(node), ["Connected"])
  yield* Queue.clear(bystander.events)
  logs.lines.length = 0
  return { logs, harness, node, bystander, medium, dialed }
})

export const makeFixture: Effect.Effect<Fixture, never, Scope.Scope> = makeFixtureWith(ourVersions)

export const tags = (node: TestNode): Effect.Effect<ReadonlyArray<TransportEvent["_tag"]>> =>
  Effect.map(Queue.clear(node.events), (events) => events.map(({ _tag }) => _tag))

export interface Link {
  /** The fake peer sends messages on this connection. */
  readonly outbound: Connection
  /** The node sends messages on this connection. */
  readonly inbound: Connection
}

/** Connects the fake peer and n1 in both directions. The two must not be connected yet. */
export const link = Effect.fnUntraced(function*({ dialed, medium, node }: Fixture) {
  // The node's last connection may have timed out. It then dials again.
  const inbound = yield* until(
    Effect.retry(Effect.tap(dialed, (connection) => acceptAsPeer(n2, connection)), { times: 2 })
  )
  const outbound = yield* until(connectTo(medium, n2, n1))
  yield* pass(0)
  assert.deepStrictEqual(yield* tags(node), ["Connected"])
  return { inbound, outbound } satisfies Link as Link
})

/** Waits until the fake peer's end of a connection is closed, and returns the reason. */
export const endOf = (wire: Wire) =>
  until(Effect.flip(Effect.forever(wire.pull))).pipe(Effect.map((end) => end._tag === "Done" ? "closed" : end.reason))

export const endOfLink = (connection: Connection) =>
  until(Effect.flip(Effect.forever(connection.readFrame(bodyBytesMax)))).pipe(Effect.map(({ reason }) => reason))

/** Asserts that the link between n1 and n3 still works in both directions and had no other event. */
export const expectUndisturbed = Effect.fnUntraced(function*({ bystander, node }: Fixture) {
  yield* bystander.offer(n1, [numbered(1)])
  yield* node.offer(n3, [numbered(2)])
  yield* pass("10 millis")
  assert.deepStrictEqual(yield* tags(bystander), ["Received"])
  assert.deepStrictEqual((yield* tags(node)).filter((tag) => tag !== "Connected"), ["Received"])
})
