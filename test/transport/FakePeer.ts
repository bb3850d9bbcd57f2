/**
 * A peer that the test controls. It performs the normal handshake, and then sends whatever the test specifies, valid or
 * not.
 */
import { Effect, Queue, type Scope } from "effect"
import type { NodeId } from "../../src/raft/Membership.ts"
import type { ConnectionEnded, Medium, OpenWire } from "../../src/transport/ByteTransport.ts"
import { Connection } from "../../src/transport/Connection.ts"
import { Frame } from "../../src/transport/Frame.ts"
import { asAcceptor, asDialer, type HandshakeRejected } from "../../src/transport/Handshake.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"
import type { Hello } from "../../src/transport/Transport.ts"
import { helloOf } from "./Node.ts"

type Failure = ConnectionEnded | HandshakeRejected

const localNode = (self: NodeId, overrides: Partial<Hello> = {}) => ({
  hello: Effect.succeed({ ...helloOf(self, "fake"), ...overrides }),
  needsKey: () => false,
  admit: () => Effect.succeed(null),
  versions: ourVersions
})

/** Dials a node and completes the handshake. */
export const connectTo = Effect.fnUntraced(function*(
  medium: Medium,
  self: NodeId,
  node: NodeId,
  overrides?: Partial<Hello>
): Effect.fn.Return<Connection, Failure, Scope.Scope> {
  const connection = yield* Connection.open(dial(medium, node))
  yield* asDialer(connection, localNode(self, overrides), node)
  connection.send(Frame.Ready())
  return connection
})

/** Dials a node without sending anything. */
export const dial = (medium: Medium, node: NodeId): OpenWire =>
  Effect.flatten(medium.dial(node, { host: "memory", port: 1 }))

/** Listens without sending anything. The returned effect yields the latest connection from `node`. */
export const listenFor = Effect.fnUntraced(function*(medium: Medium, node: NodeId) {
  const openings = yield* Queue.unbounded<OpenWire>()
  yield* Effect.orDie(medium.listen((opening) => Queue.offerUnsafe(openings, opening)))
  const latest: Effect.Effect<Connection, ConnectionEnded, Scope.Scope> = Effect.gen(function*() {
    const connections = yield* Effect.forEach(yield* Queue.takeAll(openings), Connection.open)
    return connections.findLast(({ remote }) => remote === node) ?? (yield* latest)
  })
  return latest
})

/** Completes the handshake on a connection that a node has dialed. */
export const acceptAsPeer = (self: NodeId, connection: Connection, overrides?: Partial<Hello>) =>
  asAcceptor(connection, localNode(self, overrides))
