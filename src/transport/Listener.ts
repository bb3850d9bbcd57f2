/**
 * Accepts inbound connections and runs each one's stream of validated frames into the node's inbox.
 *
 * Until its handshake completes, a connection has a small frame limit, a timeout and one of a few slots. When the
 * slots are full the oldest handshake is evicted, so idle connections cannot lock a peer out.
 */
import { Effect, FiberSet, Stream } from "effect"
import { ConnectionEnded, logEnded, type Medium, type OpenWire } from "./ByteTransport.ts"
import { Connection } from "./Connection.ts"
import { bodyBytesMax } from "./Frame.ts"
import {
  asAcceptor,
  type HandshakeResult,
  type LinkOptions,
  unexpectedFrame,
  withHandshakeTimeout
} from "./Handshake.ts"
import { isSameProcess, logRejection, type Peer } from "./Peer.ts"
import type { Peers } from "./Peers.ts"
import type { Hello, Refusal } from "./Transport.ts"
import { makeWarningDedup, type WarningDedup } from "./WarningDedup.ts"

/** Socket → Stream → Schema → inbox. A full inbox suspends the stream, and TCP then slows the peer down. */
const receiveMessages = (peer: Peer, connection: Connection): Effect.Effect<void, ConnectionEnded> =>
  Stream.runForEach(connection.frames(bodyBytesMax), (frame) => {
    if (frame._tag === "Messages") return peer.receive(connection, frame.messages)
    return frame._tag === "KeepAlive" ? Effect.void : Effect.fail(unexpectedFrame)
  })

const handshakesMax = 64

interface Listener {
  readonly options: LinkOptions
  readonly peers: Peers
  /** The connections whose handshake is in progress, the oldest first. */
  readonly handshaking: Set<Connection>
  /** Suppresses duplicate warnings about nodes that are not peers. */
  readonly warnings: WarningDedup
  /** Each connection's read count at its last successful liveness check. Used to detect cloned nodes. */
  readonly aliveAt: WeakMap<Connection, number>
}

/** Listens until the scope closes. */
export const listen = Effect.fnUntraced(function*(medium: Medium, options: LinkOptions, peers: Peers) {
  const listener: Listener = {
    options,
    peers,
    handshaking: new Set(),
    warnings: makeWarningDedup(),
    aliveAt: new WeakMap()
  }
  const fork = yield* FiberSet.makeRuntime()
  yield* medium.listen((openWire) => fork(accept(listener, openWire)))
})

const accept = Effect.fnUntraced(
  function*(listener: Listener, openWire: OpenWire) {
    const connection = yield* Connection.open(openWire)
    const { remote } = connection
    yield* Effect.catchTags(serve(listener, connection), {
      ConnectionEnded: (ended) => logEnded(ended, { remote }),
      HandshakeRejected: (rejected) => {
        const peer = rejected.peer === null ? undefined : listener.peers.get(rejected.peer)
        return peer?.reportRejection(rejected, { remote }) ?? logRejection(rejected, listener.warnings, { remote })
      }
    })
  },
  Effect.scoped,
  // The connection ended before it could be opened.
  Effect.catchTag("ConnectionEnded", () => Effect.void),
  Effect.catchDefect((defect) => Effect.logError("Internal error while receiving from a peer", defect))
)

const serve = Effect.fnUntraced(function*(listener: Listener, connection: Connection) {
  const { options, peers } = listener
  const handshake = yield* runHandshake(listener, connection)
  const { hello } = handshake
  // The node may have been removed since it was admitted.
  if (peers.get(hello.nodeId) === undefined && (yield* checkAdmission(listener, hello)) !== null) {
    return yield* new ConnectionEnded({ reason: "removed" })
  }
  const peer = peers.register(hello)
  yield* Effect.forkScoped(connection.keepAlive(options.timeouts.idleMillis))
  return yield* Effect.ensuring(servePeer(peer, connection, handshake), Effect.sync(() => peers.release(peer)))
})

const servePeer = Effect.fnUntraced(function*(peer: Peer, connection: Connection, handshake: HandshakeResult) {
  peer.attach("inbound", connection, handshake)
  const ended = yield* connection.untilEnded(receiveMessages(peer, connection))
  peer.detach("inbound", connection, ended)
  return yield* ended
})

const runHandshake = (listener: Listener, connection: Connection) => {
  const admit = Effect.fnUntraced(function*(hello: Hello) {
    const peer = listener.peers.get(hello.nodeId)
    return (yield* checkAdmission(listener, hello)) ??
      (peer === undefined ? null : yield* checkClone(listener, peer, hello, connection))
  })
  return Effect.acquireUseRelease(
    Effect.sync(() => takeSlot(listener.handshaking, connection)),
    () => withHandshakeTimeout(asAcceptor(connection, { ...listener.options, admit }), listener.options),
    () => Effect.sync(() => listener.handshaking.delete(connection))
  )
}

const takeSlot = (handshaking: Set<Connection>, connection: Connection): void => {
  handshaking.add(connection)
  const [oldest] = handshaking
  if (handshaking.size <= handshakesMax || oldest === undefined) return
  handshaking.delete(oldest)
  oldest.close("evicted")
}

/** Returns why a node is rejected, or null. A node that cannot be dialed back is always rejected. */
const checkAdmission = ({ options, peers }: Listener, hello: Hello): Effect.Effect<Refusal | null> =>
  Effect.map(options.admit(hello), (refusal) => refusal ?? peers.refusalFor(hello))

/**
 * Detects two processes that run on copies of one data directory, for example after a machine was cloned. Both have the
 * same node ID and store ID, and would keep replacing each other's connections.
 *
 * If the existing connection is still active, the new process is rejected. If the existing connection is silent, it is
 * left over from a restart or a network failure, and the new connection replaces it.
 */
const checkClone = Effect.fnUntraced(function*(
  { aliveAt }: Listener,
  peer: Peer,
  hello: Hello,
  { remote }: Connection
): Effect.fn.Return<Refusal | null> {
  const direction = peer.remoteProcess("inbound") === null ? "outbound" : "inbound"
  const existing = peer.remoteProcess(direction)
  if (existing === null || existing.hello.storeId !== hello.storeId) return null
  // The process that this node dialed is dialing back.
  if (direction === "outbound" && isSameProcess(existing.hello, hello)) return null
  const { connection } = existing
  const isAttached = () => peer.remoteProcess(direction)?.connection === connection
  const readCount = aliveAt.get(connection) ?? connection.readCount
  if (connection.readCount === readCount) yield* awaitKeepAlive(isAttached)
  if (!isAttached() || connection.readCount === readCount) return null
  aliveAt.set(connection, connection.readCount)
  const [first, second] = [locationOf(existing.hello, connection.remote), locationOf(hello, remote)]
  return {
    reason: "name-in-use",
    message: `the name ${hello.nodeId} is in use: two processes run on copies of one data directory, one at ${first} ` +
      `and this one at ${second}. Stop one of them. To run a copy as a separate node, give it a different --node-id ` +
      "and an empty data directory"
  }
})

/**
 * Waits for one keep-alive period, or until the connection ends. A live peer sends at least every 500 ms. The wait does
 * not end at the first received bytes, because a dead peer's last bytes may still be in flight.
 */
const awaitKeepAlive = Effect.fnUntraced(function*(isAttached: () => boolean) {
  for (let millis = 0; millis < 600 && isAttached(); millis += 50) yield* Effect.sleep(50)
})

/** Formats a peer's location for messages. Omits the source port, which changes with every connection. */
const locationOf = ({ raft }: Hello, remote: string): string => `${raft} (seen at ${remote.replace(/:\d+$/, "")})`
