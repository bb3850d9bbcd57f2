/**
 * A peer that the test controls. It introduces itself as a node does, and then sends what the test says, right or
 * wrong.
 */
import { Effect, Queue, type Scope } from "effect"
import type { Hello } from "../../../src/node/Transport.ts"
import { Connection } from "../../../src/node/transport/Connection.ts"
import { Frame } from "../../../src/node/transport/Frame.ts"
import { asAcceptor, asDialer, type HandshakeRejected } from "../../../src/node/transport/Handshake.ts"
import type { ConnectionEnded, Medium, OpenWire } from "../../../src/node/transport/Medium.ts"
import { ourVersions } from "../../../src/node/transport/Protocol.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { helloOf } from "./Node.ts"

type Failure = ConnectionEnded | HandshakeRejected

const party = (self: NodeId, says: Partial<Hello> = {}) => ({
  hello: Effect.succeed({ ...helloOf(self, "puppet"), ...says }),
  needsKey: () => false,
  admit: () => Effect.succeed(null),
  versions: ourVersions
})

/** Dials a node, and is ready. */
export const speakTo = Effect.fnUntraced(function*(
  medium: Medium,
  self: NodeId,
  node: NodeId,
  says?: Partial<Hello>
): Effect.fn.Return<Connection, Failure, Scope.Scope> {
  const connection = yield* Connection.open(dial(medium, node))
  yield* asDialer(connection, party(self, says), node)
  connection.send(Frame.Ready())
  return connection
})

/** Dials, and says nothing. */
export const dial = (medium: Medium, node: NodeId): OpenWire =>
  Effect.flatten(medium.dial(node, { host: "memory", port: 1 }))

/** Listens, and says nothing: the latest connection that has come from a node. */
export const answer = Effect.fnUntraced(function*(medium: Medium, node: NodeId) {
  const openings = yield* Queue.unbounded<OpenWire>()
  yield* Effect.orDie(medium.listen((opening) => Queue.offerUnsafe(openings, opening)))
  const latest: Effect.Effect<Connection, ConnectionEnded, Scope.Scope> = Effect.gen(function*() {
    const connections = yield* Effect.forEach(yield* Queue.takeAll(openings), Connection.open)
    return connections.findLast(({ remote }) => remote === node) ?? (yield* latest)
  })
  return latest
})

/** Admits a node that dials, and receives its messages. */
export const listenTo = (self: NodeId, connection: Connection, says?: Partial<Hello>) =>
  asAcceptor(connection, party(self, says))
